package main

import (
	"encoding/json"
	"fmt"
	"strings"
)

// signals are the texts that each side of a whole call sends: its session description, and then its ICE candidates.
// They are the JSON that the connect of the SDKs writes, so a server that speaks JSON has to escape them once more.
var signals = append([]string{encode(map[string]any{"webrtc": "offer", "sdp": sdp()})}, candidates()...)

const (
	descriptionBytes = 6_000
	candidateCount   = 8
)

// sdp returns a session description without candidates.
func sdp() string {
	var lines strings.Builder
	for i := 0; lines.Len()+2*i < descriptionBytes; i++ { // JSON adds two bytes to each line
		fmt.Fprintf(&lines, "a=rtcp-fb:%d transport-cc goog-remb\r\n", 96+i%32)
	}
	return lines.String()
}

func candidateLines() (lines []string) {
	for i := range candidateCount {
		lines = append(lines, fmt.Sprintf("candidate:84216304%d 1 udp 1677729535 203.0.113.7 5432%d typ srflx raddr "+
			"192.0.2.10 rport 54320 generation 0 ufrag 9fKq network-cost 999", i, i))
	}
	return lines
}

func candidates() (texts []string) {
	for _, line := range candidateLines() {
		texts = append(texts, encode(map[string]any{"webrtc": "candidate", "candidate": map[string]any{
			"candidate": line, "sdpMid": "0", "sdpMLineIndex": 0, "usernameFragment": "9fKq",
		}}))
	}
	return texts
}

func encode(value map[string]any) string {
	text, _ := json.Marshal(value) // strings and numbers cannot fail
	return string(text)
}
