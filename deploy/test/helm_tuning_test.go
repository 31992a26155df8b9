package deploy

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This file tests the values that place, replace and scale the pods.

// large is the overlay with the example of a large cluster.
const large = "large"

func TestChartTuning(t *testing.T) {
	const spread = "topologySpreadConstraints: [{maxSkew: 2, topologyKey: rack, whenUnsatisfiable: DoNotSchedule"
	const hpa = "components: {hpa: {enabled: true, "
	for _, c := range []struct{ values, want, unwanted string }{
		{"podLabels: {team: calls}", "template.metadata.labels.team: calls", "matchLabels.team"},
		{"priorityClassName: high", "spec.priorityClassName: high", ""},
		{
			"affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack}]}}",
			"Execution.0.topologyKey: rack", "",
		},
		{spread + "}]", "0.labelSelector.matchLabels.app.kubernetes.io/instance: ringfleet", "ScheduleAnyway"},
		{spread + ", labelSelector: {matchLabels: {team: a}}}]", "matchLabels.team: a", "labelSelector.matchLabels.app"},
		{"topologySpreadConstraints: []", "", "topologySpreadConstraints"},
		{"updateStrategy: {type: OnDelete, rollingUpdate: {partition: 1}}", "updateStrategy.type: OnDelete", "rollingUpdate"},
		{"updateStrategy: {rollingUpdate: {maxUnavailable: 5}}", "rollingUpdate.maxUnavailable: 5", ""},
		{"settings: {shutdown-timeout: 30s}", "terminationGracePeriodSeconds: 45", ""},
		{"settings: {}", "terminationGracePeriodSeconds: 615", ""},
		{"extraEnv: [{name: GOMEMLIMIT, value: 1GiB}]", "GOMEMLIMIT.value: 1GiB", "resourceFieldRef"},
		{"minReadySeconds: 0", "", "minReadySeconds"},
		{"podDisruptionBudget: {maxUnavailable: 0}", "spec.maxUnavailable: 0", ""},
		{"podDisruptionBudget: {minAvailable: 90%}", "spec.minAvailable: 90%", "maxUnavailable"},
		{"podDisruptionBudget: {enabled: false}", "", "PodDisruptionBudget"},
		{hpa + "}}\nsettings: {max-connections: 25000}", "averageValue: 150Mi", ""},
		{hpa + "averageMemory: 640Mi}}", "averageValue: 640Mi", ""},
		{hpa + "behavior: {scaleUp: {stabilizationWindowSeconds: 0}}}}", "scaleUp.stabilizationWindowSeconds: 0", ""},
		{hpa + "behavior: {scaleDown: {selectPolicy: Max}}}}", "scaleDown.policies.0.value: 1", "Disabled"},
		{hpa + "extraMetrics: [{type: Pods, pods: {metric: {name: calls}}}]}}", "metrics.2.pods.metric.name: calls", ""},
		// Values are missing after "helm upgrade --reuse-values" from a chart that lacked them.
		{"minReadySeconds: null", "minReadySeconds: 10", ""},
		{"components: {spool: null}", "", "volumeClaimTemplates"},
		{"podDisruptionBudget: null", "spec.maxUnavailable: 1", ""},
		{hpa + "averageConnections: null, behavior: null}}", "selectPolicy: Disabled", ""},
	} {
		t.Run(c.values, func(t *testing.T) {
			got := strings.Join(fields(t, renderChart(t, "ringfleet", c.values)), "\n") + "\n"
			if !strings.Contains(got, c.want+"\n") {
				t.Errorf("no object has %s", c.want)
			}
			if c.unwanted != "" && strings.Contains(got, c.unwanted) {
				t.Errorf("an object has %s", c.unwanted)
			}
		})
	}
}

func TestChartZone(t *testing.T) {
	for values, want := range map[string]string{
		"": podZone,
		"zoneFieldPath: metadata.annotations['zone']": "annotated",
		"zoneFieldPath: null":                         podZone,
		"zoneFieldPath: ''":                           "",
	} {
		p := chartPod(t, renderChart(t, "ringfleet", values))
		if got, set := p.env["POD_ZONE"]; got != want || set != (want != "") {
			t.Errorf("%s: the zone is %q (set: %t), want %q", values, got, set, want)
		}
		p.checkSettings(t)
	}
}

// TestLargeExamplesMatch compares the fields that the two examples of a large cluster change.
func TestLargeExamplesMatch(t *testing.T) {
	tuned := regexp.MustCompile(`(Autoscaler|Budget|Monitor)/ringfleet\.spec|updateStrategy|topologySpread`)
	ignored := func(line string) bool { return !tuned.MatchString(line) || onlyInChart.MatchString(line) }
	release := renderChart(t, "ringfleet", readFile(t, filepath.Join(chart, "values-large.yaml")))
	got := slices.DeleteFunc(fields(t, release), ignored)
	want := slices.DeleteFunc(fields(t, render(t, large)), ignored)
	if !slices.Equal(got, want) {
		t.Errorf("deploy/helm has\n%s\ndeploy/k8s has\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
