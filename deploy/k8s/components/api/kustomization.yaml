# The API for back ends (docs/backends/api.md) at http://ringfleet-api.ringfleet:9190, for pods of this Kubernetes
# cluster. First create its tokens, one per line:
#
#   printf 'backend read,call %s\n' "$(openssl rand -hex 32)" >api-tokens
#   kubectl -n ringfleet create secret generic ringfleet-api --from-file=tokens=api-tokens
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
  - policy.yaml
configMapGenerator:
  - name: ringfleet-settings
    behavior: merge
    literals:
      - RINGFLEET_API_ADDRESS=:9190
      - RINGFLEET_API_TOKENS_FILE=/etc/ringfleet/api/tokens
patches:
  - target:
      kind: StatefulSet
      name: ringfleet
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/ports/-
        value: {name: api, containerPort: 9190, protocol: TCP}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: api, mountPath: /etc/ringfleet/api, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: api
          secret: {secretName: ringfleet-api, defaultMode: 0440}
