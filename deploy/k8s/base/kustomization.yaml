# A cluster of nodes. Do not apply it directly, because it needs an overlay that supplies the namespace, the store,
# and the secrets ringfleet-gossip, ringfleet-peers, ringfleet-admin, ringfleet-tokens and ringfleet-deployment. See
# overlays/default.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - serviceaccount.yaml
  - services.yaml
  - statefulset.yaml
  - budget.yaml
  - policies.yaml
labels:
  - pairs:
      app.kubernetes.io/part-of: ringfleet
configMapGenerator:
  - name: ringfleet-settings # the name gets a hash of the content, so a change restarts the nodes
    envs:
      - settings.env
