# An example for dozens of nodes in three zones. It matches deploy/k8s/overlays/large, whose comments give the reasons.
# It needs PostgreSQL, the metrics server, the Prometheus operator and a metrics adapter.
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor}
updateStrategy:
  rollingUpdate: {maxUnavailable: 10%}
podDisruptionBudget: {maxUnavailable: 5%}
components:
  monitoring: {enabled: true}
  store: {enabled: true, secret: ringfleet-store}
  hpa: {enabled: true, minReplicas: 12, maxReplicas: 60, averageConnections: 30000}
