# Nodes without topology labels: each rack is a zone.
zones:
  - { name: rack-1, replicas: 2, nodeSelector: { rack: '1' }, storageClassName: local }
  - { name: rack-2, replicas: 2, nodeSelector: { rack: '2' }, storageClassName: local }
  - { name: rack-3, replicas: 2, nodeSelector: { rack: '3' }, storageClassName: local }
