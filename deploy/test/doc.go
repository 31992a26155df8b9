// Package deploy tests what is in the folder deploy, and the Dockerfile. It renders each overlay of deploy/k8s as
// kubectl would, decodes every object strictly with the Kubernetes types, and compares ports, probes, grace periods and
// settings with a real node. That node is started as in the container, and with -static it is built as in the
// Dockerfile. The Helm chart must render the same objects. The alerts are tested with promtool, if it is installed.
// TestKubernetes applies the manifests to a real Kubernetes, which the scripts in the folder kubernetes start.
package deploy
