# An example that scales between 3 and 9 nodes by CPU usage. It needs the metrics server. Each change moves shards, and
# each removed node makes its clients reconnect, so the cluster grows quickly and shrinks slowly.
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
