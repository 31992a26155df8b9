# A PostgreSQL database for push registrations, do-not-disturb and history (docs/operators/store.md): a network policy
# that lets the nodes reach it, and its URL from the secret ringfleet-store. Run the database with an operator or as a
# managed service; this component does not start one.
#
#   kubectl -n ringfleet create secret generic ringfleet-store \
#     --from-literal=url='postgres://ringfleet:PASSWORD@db.example/ringfleet?sslmode=verify-full'
#
# For a private certificate authority, add --from-file=ca.crt, and &sslrootcert=/etc/ringfleet/store/ca.crt to the URL.
# Pods read the secret when they start.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
patches:
  - target:
      kind: StatefulSet
      name: ringfleet
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value:
          name: RINGFLEET_STORE
          valueFrom:
            secretKeyRef: {name: ringfleet-store, key: url}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: store, mountPath: /etc/ringfleet/store, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: store
          secret: {secretName: ringfleet-store, defaultMode: 0440}
