# zone-b cannot reach the other zones for two minutes. Its clients still reach it.
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: { name: azimuth-zone-partition }
spec:
  action: partition
  direction: both
  mode: all
  duration: 2m
  selector:
    labelSelectors: { app.kubernetes.io/name: azimuth, azimuth/zone: zone-b }
  target:
    mode: all
    selector:
      labelSelectors: { app.kubernetes.io/name: azimuth }
      expressionSelectors:
        - { key: azimuth/zone, operator: NotIn, values: [zone-b] }
