# Three pods that survive a zone, with every integration.
profile: 4+2
disks: { count: 2 }
tls:
  issuerRef: { kind: ClusterIssuer, name: internal }
monitoring: { enabled: true }
cosi: { enabled: true, namespaces: [photos] }
gameDay: { enabled: true }
