# An autoscaler that grows the cluster from 3 to 9 nodes by CPU and memory usage. It needs the metrics server. It removes
# only the pods above maxReplicas, so raise that number for a larger cluster. See "Autoscaling" in
# docs/operators/deployment.md.
#
# On a running cluster, first make kubectl forget the replica count that it applied. Otherwise the next apply sets it to
# 1:
#
#   kubectl -n ringfleet annotate statefulset/ringfleet kubectl.kubernetes.io/last-applied-configuration-
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - hpa.yaml
patches:
  # The autoscaler controls the number of nodes from now on.
  - target:
      kind: StatefulSet
      name: ringfleet
    patch: |
      - op: remove
        path: /spec/replicas
