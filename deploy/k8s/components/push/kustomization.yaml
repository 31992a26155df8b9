# Push notifications (docs/operators/push.md): a network policy that lets the nodes reach the providers, and the folder
# /etc/ringfleet/push with the secret ringfleet-push. Add the component store, too. The secret has the apps file, the key
# that signs links, and each key file that the apps file names:
#
#   kubectl -n ringfleet create secret generic ringfleet-push --from-file=apps.yaml --from-file=links.key \
#     --from-file=AuthKey_ABC123DEFG.p8 --from-file=firebase.json --from-file=vapid.pem
#
# Pods read the secret when they start. The address at which phones reach the nodes is a setting of your overlay:
#
#   RINGFLEET_LINKS_URL=https://ring.example.com
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
configMapGenerator:
  - name: ringfleet-settings
    behavior: merge
    literals:
      - RINGFLEET_PUSH_APPS_FILE=/etc/ringfleet/push/apps.yaml
      - RINGFLEET_LINKS_KEY_FILE=/etc/ringfleet/push/links.key
patches:
  - target:
      kind: StatefulSet
      name: ringfleet
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: push, mountPath: /etc/ringfleet/push, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: push
          secret: {secretName: ringfleet-push, defaultMode: 0440}
