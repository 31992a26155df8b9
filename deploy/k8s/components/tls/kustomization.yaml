# The nodes terminate the clients' TLS themselves. Use this if no proxy in front of them does. The secret
# ringfleet-clients has the type kubernetes.io/tls, which cert-manager creates. Nodes reload it within a minute or two
# of a change.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: ringfleet-settings
    behavior: merge
    literals:
      - RINGFLEET_CLIENT_TLS_CERT_FILE=/etc/ringfleet/clients/tls.crt
      - RINGFLEET_CLIENT_TLS_KEY_FILE=/etc/ringfleet/clients/tls.key
patches:
  - target:
      kind: StatefulSet
      name: ringfleet
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: clients, mountPath: /etc/ringfleet/clients, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: clients
          secret: {secretName: ringfleet-clients, defaultMode: 0440}
  - target:
      kind: Service
      name: ^ringfleet$
    patch: |
      - op: replace
        path: /spec/ports/0/appProtocol
        value: kubernetes.io/wss
