package fleet

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Status is the part of a node's status that this package uses.
type Status struct {
	Node        string           `json:"node"`
	Ready       bool             `json:"ready"`
	Sessions    int              `json:"sessions"`
	Invitations map[string]int64 `json:"invitations"` // by stage
	Cluster     *Cluster         `json:"cluster"`     // nil for a node without a cluster
}

// Cluster is a node's view of its cluster.
type Cluster struct {
	Epoch   uint64   `json:"epoch"`
	Members []Member `json:"members"`
	Shards  struct {
		Held int `json:"held"`
	} `json:"shards"`
}

// Member is a member in a node's view.
type Member struct {
	Name      string `json:"name"`
	Lifecycle string `json:"lifecycle"`
	Gossip    string `json:"gossip"`
	Peer      string `json:"peer"`
	Gateway   string `json:"gateway"`
	Build     string `json:"build"`
	Shards    int    `json:"shards"`
}

// serving is the lifecycle of a member that owns shards.
const serving = "serving"

// operator is the HTTP client for the operator addresses.
var operator = &http.Client{
	Timeout:   5 * time.Second,
	Transport: &http.Transport{DisableKeepAlives: true}, // a kept connection may lead to an earlier process
}

// Get returns the body and the status code of a response.
func Get(ctx context.Context, url string) ([]byte, int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, 0, err
	}
	answer, err := operator.Do(request)
	if err != nil {
		return nil, 0, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return text, answer.StatusCode, err
}

// get requests a path at the node's operator address, and returns the body and the status code.
func (n *Node) get(ctx context.Context, path string) ([]byte, int, error) {
	text, code, err := Get(ctx, n.AdminURL()+path)
	if err != nil {
		err = fmt.Errorf("fleet: %s: %w", n.name, err)
	}
	return text, code, err
}

// Ready returns nil if the node is ready, else the reason.
func (n *Node) Ready(ctx context.Context) error {
	text, code, err := n.get(ctx, "/readyz")
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("fleet: %s is not ready: %s", n.name, strings.TrimSpace(string(text)))
	}
	return err
}

// Status returns the node's status.
func (n *Node) Status(ctx context.Context) (*Status, error) {
	text, _, err := n.get(ctx, "/status")
	if err != nil {
		return nil, err
	}
	s := new(Status)
	if err := json.Unmarshal(text, s); err != nil {
		return nil, fmt.Errorf("fleet: %s: its status: %w", n.name, err)
	}
	return s, nil
}

// Metrics returns the node's metrics, by their names with labels in the format of Prometheus.
func (n *Node) Metrics(ctx context.Context) (map[string]float64, error) {
	text, _, err := n.get(ctx, "/metrics")
	if err != nil {
		return nil, err
	}
	metrics := map[string]float64{}
	for s := bufio.NewScanner(strings.NewReader(string(text))); s.Scan(); {
		line := s.Text()
		space := strings.LastIndexByte(line, ' ')
		if space < 0 || line[0] == '#' {
			continue
		}
		if value, err := strconv.ParseFloat(line[space+1:], 64); err == nil {
			metrics[line[:space]] = value
		}
	}
	return metrics, nil
}
