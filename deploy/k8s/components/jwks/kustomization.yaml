# Token keys from the URL where their issuer publishes them, in addition to secrets/tokens.pem. This adds a network
# policy that lets the nodes fetch the keys. The URL is a setting of your overlay:
#
#   RINGFLEET_TOKEN_JWKS_URL=https://issuer.example/.well-known/jwks.json
#   RINGFLEET_TOKEN_ISSUER=https://issuer.example
#
# The nodes may then reach TCP 443 anywhere. Restrict policy.yaml to the issuer's addresses if they are known.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
