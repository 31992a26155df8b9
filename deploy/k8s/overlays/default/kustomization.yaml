# Three nodes. First run `deploy/k8s/make-secrets deploy/k8s/overlays/default/secrets`. The overlay does not render
# without these files, so that nobody uses default secrets by mistake. Put settings and components into an overlay of
# your own, as "Install on Kubernetes" in docs/operators/deployment.md shows.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringfleet
resources:
  - namespace.yaml
  - ../../base
images:
  - name: ringfleet
    newTag: latest # better: the commit that the image was built from
# These nodes have no database, so a restart of all pods loses undelivered events, missed calls and logouts. For
# production add the component store, which overrides this setting.
configMapGenerator:
  - name: ringfleet-settings
    behavior: merge
    literals:
      - RINGFLEET_STORE=off
secretGenerator:
  - name: ringfleet-gossip
    files:
      - keys=secrets/gossip-keys
    options:
      disableNameSuffixHash: true # nodes reload these keys; other secrets get new names, which restarts the pods
  - name: ringfleet-peers
    type: kubernetes.io/tls
    files:
      - tls.crt=secrets/node.pem
      - tls.key=secrets/node-key.pem
      - ca.crt=secrets/ca.pem
  - name: ringfleet-admin
    files:
      - tokens=secrets/admin-tokens
  - name: ringfleet-tokens # public keys; the signing keys stay with the token issuer
    files:
      - public-keys.pem=secrets/tokens.pem
  - name: ringfleet-deployment
    files:
      - id=secrets/deployment-id
