# One node for development, without any secret. It does not authenticate clients, so its client address is on the pod's
# loopback, which only port forwarding can reach:
#
#   kubectl -n ringfleet-development port-forward statefulset/ringfleet 8080 9090
#   ringctl demo
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringfleet-development
resources:
  - namespace.yaml
  - ../../base
images:
  - name: ringfleet
    newTag: latest
configMapGenerator:
  - name: ringfleet-settings
    behavior: replace
    literals:
      - RINGFLEET_AUTH=development
      - RINGFLEET_CLIENT_ADDRESS=127.0.0.1:8080
      - RINGFLEET_ADMIN_ADDRESS=:9090
      - RINGFLEET_INSECURE_ADMIN=true
      - RINGFLEET_GOSSIP_ADDRESS=off
patches:
  - path: node.yaml
    target:
      kind: StatefulSet
      name: ringfleet
  # Only the operator address must be reachable.
  - patch: |
      $patch: delete
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata:
        name: ringfleet-clients
  - patch: |
      $patch: delete
      apiVersion: v1
      kind: Service
      metadata:
        name: ringfleet
