# An example for dozens of nodes in three zones. It needs PostgreSQL, the metrics server, the Prometheus operator and a
# metrics adapter. Read "Autoscaling" in docs/operators/deployment.md before you apply it to a running cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringfleet
resources:
  - ../default
components:
  - ../../components/hpa
  - ../../components/monitoring
  - ../../components/store
patches:
  # A pod waits for a machine in the right zone. A lost zone does not block new pods, because its machines are tainted.
  - target: {kind: StatefulSet, name: ringfleet}
    patch: |
      - {op: replace, path: /spec/template/spec/topologySpreadConstraints/1/whenUnsatisfiable, value: DoNotSchedule}
      - {op: add, path: /spec/template/spec/topologySpreadConstraints/1/nodeTaintsPolicy, value: Honor}
  # A rollout replaces a tenth of the pods at a time. Kubernetes needs the feature gate MaxUnavailableStatefulSet.
  - target: {kind: StatefulSet, name: ringfleet}
    patch: |
      - {op: add, path: /spec/updateStrategy, value: {rollingUpdate: {maxUnavailable: 10%}}}
  # Kubernetes rounds this share up, so 10% would evict more than a tenth of the pods.
  - target: {kind: PodDisruptionBudget, name: ringfleet}
    patch: |
      - {op: replace, path: /spec/maxUnavailable, value: 5%}
  # The cluster grows and shrinks by connections. At 60 % of max-connections, two zones have room for all clients.
  - target: {kind: HorizontalPodAutoscaler, name: ringfleet}
    patch: |
      - {op: replace, path: /spec/minReplicas, value: 12}
      - {op: replace, path: /spec/maxReplicas, value: 60}
      - {op: replace, path: /spec/behavior/scaleDown/selectPolicy, value: Max}
      - op: replace
        path: /spec/metrics/1
        value:
          type: Pods
          pods:
            metric: {name: ringfleet_gateway_connections}
            target: {type: AverageValue, averageValue: "30000"}
