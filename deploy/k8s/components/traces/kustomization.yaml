# Traces for an OpenTelemetry collector ("Traces" in docs/operations.md): a network policy that lets the nodes reach it.
# Its address is a setting of your overlay:
#
#   RINGFLEET_TRACE_ENDPOINT=http://collector.monitoring:4318
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - policy.yaml
