# The second of two large regions. Each region is a release with its own secret.
region: eu-west-1
profile: 4+2
zones:
  - { name: eu-west-1a, replicas: 4 }
  - { name: eu-west-1b, replicas: 4 }
  - { name: eu-west-1c, replicas: 4 }
settings:
  otherRegions: [us-east-1]
existingSecret: azimuth-eu-west-1
metadata: { separate: true }
gateways: { separate: true, autoscaled: true }
service: { type: LoadBalancer }
tls: { existingSecret: s3-example-com }
