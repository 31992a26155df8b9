# A LiveKit server (docs/operators/livekit.md): a network policy that lets the nodes reach it, and the folder
# /etc/ringfleet/livekit with the secret of its API key:
#
#   kubectl -n ringfleet create secret generic ringfleet-livekit --from-file=secret=livekit-secret
#
# These are settings of your overlay:
#
#   RINGFLEET_LIVEKIT_URL=wss://livekit.example
#   RINGFLEET_LIVEKIT_KEY=ringfleet
#   RINGFLEET_LIVEKIT_SECRET_FILE=/etc/ringfleet/livekit/secret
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
        value: {name: livekit, mountPath: /etc/ringfleet/livekit, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: livekit
          secret: {secretName: ringfleet-livekit, defaultMode: 0440, optional: true}
