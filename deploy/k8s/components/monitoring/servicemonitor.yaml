apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: ringfleet
  namespace: ringfleet # an overlay's own namespace replaces it
  labels:
    app.kubernetes.io/name: ringfleet
spec:
  jobLabel: app.kubernetes.io/name # job="ringfleet", which the alerts expect
  selector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: admin
  endpoints:
    - port: admin
      path: /metrics
      interval: 15s
      scrapeTimeout: 5s
