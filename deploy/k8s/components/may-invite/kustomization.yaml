# A back end that decides who may call whom (docs/operators/security.md): a network policy that lets the nodes reach it,
# and the folder /etc/ringfleet/may-invite with the secret ringfleet-may-invite, if there is one. Without the policy the
# back end never answers, and calls are refused. Make a key that signs the requests:
#
#   kubectl -n ringfleet create secret generic ringfleet-may-invite --from-literal=secret="whsec_$(openssl rand -base64 32)"
#
# The URL is a setting of your overlay:
#
#   RINGFLEET_MAY_INVITE_URL=https://backend.example/may-ring
#   RINGFLEET_MAY_INVITE_SECRET_FILE=/etc/ringfleet/may-invite/secret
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
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: may-invite, mountPath: /etc/ringfleet/may-invite, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: may-invite
          secret: {secretName: ringfleet-may-invite, defaultMode: 0440, optional: true}
