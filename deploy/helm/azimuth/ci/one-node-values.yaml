# A complete store in one pod. It does not survive the loss of its volumes.
zones:
  - { name: a, replicas: 1, nodeSelector: {} }
