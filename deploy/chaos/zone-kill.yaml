# The pods of zone-b stay down for two minutes. Apply it in the namespace of the release.
apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: { name: azimuth-zone-kill }
spec:
  action: pod-failure
  mode: all
  duration: 2m
  selector:
    labelSelectors: { app.kubernetes.io/name: azimuth, azimuth/zone: zone-b }
