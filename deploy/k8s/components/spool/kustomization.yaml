# A disk for each pod, on which records and events wait while the store fails ("The spool" in docs/operators/store.md).
# It needs the component store, and a default storage class. A pod then stays in the zone of its disk.
#
# Kubernetes cannot add a disk to an existing StatefulSet. So in a running cluster, first delete only that object. The
# pods go on, and the next apply replaces them one at a time:
#
#   kubectl -n ringfleet delete statefulset/ringfleet --cascade=orphan
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: ringfleet-settings
    behavior: merge
    literals:
      - RINGFLEET_SPOOL_DIR=/var/lib/ringfleet
patches:
  - target:
      kind: StatefulSet
      name: ringfleet
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: spool, mountPath: /var/lib/ringfleet}
      - op: add
        path: /spec/volumeClaimTemplates
        value:
          - metadata: {name: spool}
            spec:
              accessModes: [ReadWriteOnce]
              resources:
                requests: {storage: 10Gi}
