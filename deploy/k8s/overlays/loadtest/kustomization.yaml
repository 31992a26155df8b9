# The load generator against three nodes of its own, all in one pod: they talk over its loopback, need no secret, and
# put load only on their own machine.
#
#   kubectl apply -k deploy/k8s/overlays/loadtest
#   kubectl -n ringfleet-loadtest logs -f job/ringfleet-loadtest
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringfleet-loadtest
resources:
  - namespace.yaml
  - job.yaml
  - policy.yaml
images:
  - name: ringfleet
    newTag: latest
  - name: ringfleet-loadtest
    newTag: latest
labels:
  - pairs:
      app.kubernetes.io/part-of: ringfleet
