# The pods of zone-b send no packet for a minute, as if their machines had frozen.
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: { name: azimuth-zone-freeze }
spec:
  action: loss
  loss: { loss: '100' }
  mode: all
  duration: 1m
  selector:
    labelSelectors: { app.kubernetes.io/name: azimuth, azimuth/zone: zone-b }
