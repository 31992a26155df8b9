apiVersion: batch/v1
kind: Job
metadata:
  name: ringfleet-loadtest
  labels: &labels
    app.kubernetes.io/name: ringfleet-loadtest
spec:
  backoffLimit: 0 # a failed run should be examined, not repeated
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: *labels
      annotations:
        kubectl.kubernetes.io/default-container: loadtest
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      restartPolicy: Never
      terminationGracePeriodSeconds: 1815 # three nodes stop one after the other, without calls within seconds
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # Runs alongside the load generator, and is stopped when the generator exits.
        - name: nodes
          image: ringfleet
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          env:
            - {name: RINGFLEET_NODES, value: "3"}
            - {name: RINGFLEET_PAIR_RATE, value: "0"} # the generator's users call each other again and again
          resources: &resources
            requests:
              cpu: "1"
              memory: 512Mi
            limits:
              cpu: "2"
              memory: 1Gi
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      containers:
        - name: loadtest
          image: ringfleet-loadtest
          imagePullPolicy: IfNotPresent
          args:
            - --target=ws://127.0.0.1:8080
            - --target=ws://127.0.0.1:8081
            - --target=ws://127.0.0.1:8082
            - --metrics=http://127.0.0.1:9090/metrics
            - --metrics=http://127.0.0.1:9091/metrics
            - --metrics=http://127.0.0.1:9092/metrics
            - --users=1000
            - --rate=200
            - --duration=5m
            - --ready-timeout=1m # the nodes start at the same time
          resources: *resources
          securityContext: *restricted
