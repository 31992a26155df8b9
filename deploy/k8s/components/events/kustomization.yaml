# Events for your back ends (docs/backends/events.md): a network policy that allows the nodes' outgoing connections, and
# the folder /etc/ringfleet/events with the secret ringfleet-events, if there is one. Without the policy events wait for
# 15 minutes and are dropped. For webhooks make a key that signs them:
#
#   kubectl -n ringfleet create secret generic ringfleet-events --from-literal=webhook-secret="whsec_$(openssl rand -base64 32)"
#
# Where events go is a setting of your overlay:
#
#   RINGFLEET_WEBHOOK_URL=https://backend.example/events
#   RINGFLEET_WEBHOOK_SECRET_FILE=/etc/ringfleet/events/webhook-secret
#   RINGFLEET_NATS_URL=nats://nats.nats:4222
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
        value: {name: events, mountPath: /etc/ringfleet/events, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: events
          secret: {secretName: ringfleet-events, defaultMode: 0440, optional: true}
