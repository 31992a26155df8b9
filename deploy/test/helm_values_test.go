package deploy

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// This file tests the values and release names with which the Helm chart differs from deploy/k8s.

// checkSettings fails the test if the node rejects the pod's environment or files.
func (p pod) checkSettings(t *testing.T) {
	t.Helper()
	check := exec.Command(command(t, "ringfleet"), "--check")
	check.Env = p.mounted(t)
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("the node rejects its settings: %v: %s", err, out)
	}
}

func TestChartDocumentedValues(t *testing.T) {
	chartPod(t, renderChart(t, "ringfleet", documentedValues(t))).checkSettings(t)
}

func TestChartSettings(t *testing.T) {
	p := chartPod(t, renderChart(t, "ringfleet", `
settings:
  max-outcomes: 25000000
  presence-rate: 0
  trace-ratio: 0.00005
  balance: false
  expire: 0
  origins: [https://a.example, "https://*.b.example"]
  token-issuer: 'a: "b" \ {{ .c }}'
  token-secret-file: /etc/ringfleet/turn/secret
  client-advertise: $(POD_IP):443
  join: [127.0.0.2:7946, 127.0.0.3:7946]
extraSecrets: {turn: ringfleet-turn}
`, "--set=settings.events-queue=3000000,settings.send-rate=2.5,settings.pages=false,secrets.tokens="))
	for name, want := range map[string]string{
		"MAX_OUTCOMES": "25000000", "PRESENCE_RATE": "0", "TRACE_RATIO": "0.00005", "BALANCE": "false", "EXPIRE": "0",
		"ORIGINS": "https://a.example,https://*.b.example", "TOKEN_ISSUER": `a: "b" \ {{ .c }}`,
		"CLIENT_ADVERTISE": podIP + ":443", "JOIN": "127.0.0.2:7946,127.0.0.3:7946",
		"EVENTS_QUEUE": "3000000", "SEND_RATE": "2.5", "PAGES": "false", "TOKEN_PUBLIC_KEYS_FILE": "",
	} {
		if got := p.env["RINGFLEET_"+name]; got != want {
			t.Errorf("RINGFLEET_%s is %q, want %q", name, got, want)
		}
	}
	p.checkSettings(t)
}

func TestChartValuesReachTheObjects(t *testing.T) {
	got := strings.Join(fields(t, renderChart(t, "ringfleet", `
fullnameOverride: ring
image: {repository: registry.example/node, tag: "1234567", pullPolicy: Always}
imagePullSecrets: [{name: registry}]
replicas: 5
settings: {shutdown-timeout: 1m30s, client-address: ":81", admin-address: ":82", gossip-address: "[::]:83",
  peer-address: ":84", history-retention: 30d}
extraEnv: [{name: RINGFLEET_NATS_URL, valueFrom: {secretKeyRef: {name: nats, key: url}}}]
resources: {limits: {cpu: 4}}
podAnnotations: {team: calls}
nodeSelector: {pool: calls}
tolerations: [{key: calls, operator: Exists}]
service: {type: LoadBalancer, annotations: {internal: "true"}}
allowFrom: {clients: [{ipBlock: {cidr: 10.0.0.0/8}}]}
components:
  monitoring: {enabled: true, labels: {release: prometheus}}
  events: {enabled: true, egress: [{ports: [{port: 3000}]}]}
`)), "\n") + "\n"
	for _, want := range []string{
		"node.image: registry.example/node:1234567", "imagePullPolicy: Always", "imagePullSecrets.registry.name: registry",
		"StatefulSet/ring.spec.replicas: 5", "terminationGracePeriodSeconds: 105", "clients.containerPort: 81",
		"RINGFLEET_NATS_URL.valueFrom.secretKeyRef.name: nats", "limits.cpu: 4", "annotations.team: calls",
		"nodeSelector.pool: calls", "tolerations.0.key: calls", "Service/ring.spec.type: LoadBalancer",
		"Service/ring.metadata.annotations.internal: true", "ring-clients.spec.ingress.0.from.0.ipBlock.cidr: 10.0.0.0/8",
		"ring-clients.spec.ingress.0.ports.0.port: 81", "ring-events.spec.egress.0.ports.0.port: 3000",
		"ServiceMonitor/ring.metadata.labels.release: prometheus", "PrometheusRule/ring.metadata.labels.release: prometheus",
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("no object has %s", want)
		}
	}
	if stale := regexp.MustCompile(`.*\b(9090|7946|7947)\n`).FindAllString(got, -1); stale != nil {
		t.Errorf("these ports do not follow the settings:\n%s", stale)
	}
}

func TestChartSpool(t *testing.T) {
	objects := renderChart(t, "ringfleet", "components: {spool: {size: 3Gi, storageClassName: fast}}",
		enable("store", "spool")...)
	got := strings.Join(fields(t, objects), "\n") + "\n"
	for _, want := range []string{"requests.storage: 3Gi", "storageClassName: fast", "SPOOL_DIR: /var/lib/ringfleet"} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("no object has %s", want)
		}
	}
	chartPod(t, objects).checkSettings(t)
}

func TestChartRestartsPodsForSettings(t *testing.T) {
	template := func(values string) string {
		rendered[t.Name()] = renderChart(t, "ringfleet", values)
		return one[*appsv1.StatefulSet](t, t.Name()).Spec.Template.String()
	}
	before := template("")
	if template("settings: {expire: 45s}") == before {
		t.Error("a new setting does not restart the pods")
	}
	if template("replicas: 5") != before {
		t.Error("scaling restarts the pods")
	}
}

// TestChartReleaseNames checks that names are valid, and that no name or selector can refer to another release.
func TestChartReleaseNames(t *testing.T) {
	// The label values, the default image, and the alerts' group are the same in all releases.
	constant := regexp.MustCompile(`(io/name|part-of|image|secretName|secretKeyRef.name|groups.*): `)
	long := strings.Repeat("a", 52)
	taken := map[string]bool{}
	for _, release := range []string{"calls", "true", "123", "eu.calls", long[:42], long + "1", long + "2"} {
		objects := renderChart(t, release, "", append(enable(componentNames(t)...), "--namespace=2026")...)
		p := chartPod(t, renderChart(t, release, ""))
		p.checkSettings(t)
		name := p.spec.ServiceAccountName
		// Kubernetes appends 11 characters to the name of a StatefulSet, and uses the result as a label.
		if errs := validation.IsDNS1035Label(name + "-0123456789"); len(errs) > 0 || taken[name] {
			t.Errorf("%s: the name %s is taken or invalid: %v", release, name, errs)
		}
		taken[name] = true
		for _, object := range objects {
			if o := object.(metav1.Object); o.GetNamespace() != "2026" || !strings.HasPrefix(o.GetName(), name) {
				t.Errorf("%s has the object %s/%s", release, o.GetNamespace(), o.GetName())
			}
		}
		lines := fields(t, objects)
		for _, line := range lines {
			if strings.Contains(strings.ReplaceAll(line, name, ""), ": ringfleet") && !constant.MatchString(line) {
				t.Errorf("%s refers to the default release: %s", release, line)
			}
			labels, ok := strings.CutSuffix(line, "/name: ringfleet")
			if ok && !slices.Contains(lines, labels+"/instance: "+release) {
				t.Errorf("%s: %s lacks the release's label", release, labels)
			}
		}
	}
}

func TestChartRejectsMistakes(t *testing.T) {
	for _, c := range []struct{ values, want string }{
		{"replica: 5", "replica"},
		{"image: {tag: 1234567}", "tag"},
		{"resources: {limit: {cpu: 1}}", "limit"},
		{"components: {api: {enable: true}}", "enable"},
		{"components: {jwks: {egress: [{too: []}]}}", "too"},
		{"settings: {max-conections: 5}", "max-conections"},
		{"settings: {max-connections: 1.5}", "max-connections"},
		{"settings: {expire: 30}", "expire"},
		{"settings: {store: off}", "store"}, // YAML reads false, which the node would take for a file
		{"settings: {webhook-url: [https://a.example, https://b.example]}", "webhook-url"},
		{"settings: {gossip-address: 'off'}", "gossip-address must end with a port"},
		{"settings: {acme-domain: a.example}", "for a single server"},
		{"settings: {relay-address: ':3478'}", "run ringfleet relay"},
		{"components: {tls: {enabled: true}}", "components.tls.secret"},
		{"{settings: {store: a.db}, components: {store: {enabled: true, secret: db}}}", "both name the database"},
		{"components: {store: {enabled: false}}", "must choose its store"},
		{"settings: {deployment-id: mine}", "both give the deployment id"},
		{"extraSecrets: {gossip: other}", "extraSecrets.gossip"},
		{"extraSecrets: {a/b: other}", "a/b"},
		{"podLabels: {app.kubernetes.io/name: other}", "podLabels cannot change"},
		{"affinity: {nodeAfinity: {}}", "nodeAfinity"},
		{"zoneFieldPath: eu-west-1a", "zoneFieldPath"},
		{"updateStrategy: {rollingUpdate: {maxUnavailable: 0}}", "maxUnavailable"},
		{"podDisruptionBudget: {maxUnavailable: 1, minAvailable: 2}", "remove one"},
		{"{replicas: 50, components: {hpa: {enabled: true}}}", "raise maxReplicas"},
		{"components: {hpa: {enabled: true, averageConnections: 50000}}", "below settings.max-connections"},
	} {
		if _, err := helm(t, c.values, "template", baseSecrets); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", c.values, err, c.want)
		}
	}
	const want = "secrets.gossip, secrets.peers, secrets.admin, secrets.tokens, secrets.deployment"
	if _, err := helm(t, "", "template"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("without secrets: got %v, want an error with %q", err, want)
	}
}

func TestChartWarnsOfMissingComponents(t *testing.T) {
	const store = "store: {enabled: true, secret: db}"
	const larger = "{requests: {memory: 10.5G}, limits: {memory: 12Gi}}"
	for values, want := range map[string]string{
		"enabled: true":                      "", // from the condition of a parent chart
		"settings: {history-retention: 30d}": "history-retention needs a database",
		"{settings: {history-retention: 30d}, components: {" + store + "}}":            "",
		"components: {push: {enabled: true, secret: push}}":                            "push-apps-file needs a database",
		"settings: {webhook-url: 'https://a.example'}":                                 "webhook-url needs an egress rule",
		"{settings: {nats-url: 'nats://a'}, components: {events: {enabled: true}}}":    "",
		"settings: {max-connections: 1000000}":                                         "max-connections needs 10000Mi",
		"{settings: {max-connections: 1000000}, resources: " + larger + "}":            "",
		"components: {hpa: {enabled: true, averageMemory: 2Gi}}":                       "target of 2Gi is not below",
		"settings: {store: 'postgres://db/calls'}":                                     "enable components.store",
		"extraEnv: [{name: RINGFLEET_TRACE_ENDPOINT, value: 'http://collector:4318'}]": "enable components.traces",
	} {
		out, err := helm(t, values, "template", baseSecrets)
		warning := regexp.MustCompile(`# WARNING: .*`).FindString(out)
		if err != nil || !strings.Contains(warning, want) || (warning == "") != (want == "") {
			t.Errorf("%s: got %q and %v, want %q", values, warning, err, want)
		}
	}
}
