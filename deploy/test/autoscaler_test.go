package deploy

import (
	"math"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
)

const connectionsMetric = "ringfleet_gateway_connections"

// idleFleet is a cluster whose users make no calls. Its costs are from "Sizing" in docs/operators/deployment.md.
type idleFleet struct {
	pods               int32
	connections        float64
	bytesPerConnection float64
}

// scaledBy returns the number of pods at which an autoscaler settles. It follows the algorithm of Kubernetes: each
// metric proposes a number unless it is within 10 % of its target, and the highest proposal wins.
func (f idleFleet) scaledBy(t *testing.T, spec autoscalingv2.HorizontalPodAutoscalerSpec) int32 {
	t.Helper()
	perConnection := map[corev1.ResourceName]float64{"cpu": 1.3e-6, "memory": f.bytesPerConnection}
	pods := *spec.MinReplicas
	for _, m := range spec.Metrics {
		var needed float64
		switch {
		case m.Resource != nil:
			needed = f.connections * perConnection[m.Resource.Name] / m.Resource.Target.AverageValue.AsApproximateFloat64()
		case m.Pods != nil && m.Pods.Metric.Name == connectionsMetric:
			needed = f.connections / m.Pods.Target.AverageValue.AsApproximateFloat64()
		default:
			t.Fatalf("unknown metric %v", m)
		}
		if math.Abs(needed/float64(f.pods)-1) <= 0.1 {
			needed = float64(f.pods)
		}
		pods = max(pods, int32(math.Ceil(needed)))
	}
	if policy := spec.Behavior.ScaleDown.SelectPolicy; policy != nil && *policy == autoscalingv2.DisabledPolicySelect {
		pods = max(pods, f.pods)
	}
	return min(pods, spec.MaxReplicas)
}

// TestAutoscalerAtNight checks that the pods of two zones out of three keep room for all connections.
func TestAutoscalerAtNight(t *testing.T) {
	const maxConnections = 50_000
	for name, c := range map[string]struct {
		overlay string
		fleet   idleFleet
		atMost  int32
	}{
		"a full fleet stays":                 {everything, idleFleet{9, 270_000, 10_000}, 9},
		"the kernel's memory is not counted": {everything, idleFleet{9, 270_000, 5_000}, 9},
		"grows by memory":                    {everything, idleFleet{3, 140_000, 10_000}, 5},
		"grows by connections":               {large, idleFleet{30, 1_400_000, 5_000}, 50},
		"shrinks by connections":             {large, idleFleet{50, 600_000, 22_000}, 20},
	} {
		t.Run(name, func(t *testing.T) {
			pods := c.fleet.scaledBy(t, one[*autoscalingv2.HorizontalPodAutoscaler](t, c.overlay).Spec)
			if room := float64(pods * 2 / 3 * maxConnections); room < c.fleet.connections || pods > c.atMost {
				t.Errorf("%d pods become %d, for %.0f connections", c.fleet.pods, pods, c.fleet.connections)
			}
		})
	}
}

func TestAutoscalerNeedsNoAdapter(t *testing.T) {
	for _, m := range one[*autoscalingv2.HorizontalPodAutoscaler](t, everything).Spec.Metrics {
		if m.Type != autoscalingv2.ResourceMetricSourceType {
			t.Errorf("the metrics server does not serve %v", m)
		}
	}
}
