package nodecmd

import (
	"encoding/binary"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var relayCalls = flag.Int("relay.calls", 0, "measure the relay's CPU time with this number of video calls")

// Each side of a video call sends 200 video packets and 50 audio packets per second, which are about 1.8 Mbit/s.
const (
	packetsPerSecond       = 250
	audioEvery             = 5
	videoBytes, audioBytes = 1100, 120
	costDuration           = 8 * time.Second
)

// callSide is one side of a simulated call.
type callSide struct {
	conn         net.Conn
	video, audio []byte
}

// TestRelayCost is make relay-bench. It measures the CPU time of a relay process under paced calls.
func TestRelayCost(t *testing.T) {
	if *relayCalls == 0 {
		t.Skip("make relay-bench runs it")
	}
	t.Setenv("GOMAXPROCS", "1") // for the relay
	fmt.Printf("%d calls, %d packets per second each\n", *relayCalls, 2*packetsPerSecond)
	for _, kind := range []struct {
		name      string
		both, tls bool
	}{{"one side, UDP", false, false}, {"both sides, UDP", true, false}, {"both sides, TLS", true, true}} {
		flags, trust := relayFlags(t)
		p := startRelayProcess(t, append([]string{"relay", "--relay-allowed-peers=127.0.0.1"}, flags...)...)
		url := p.turn
		if kind.tls {
			url = p.turns
		}
		var sides []callSide
		for i := range *relayCalls {
			caller := p.allocate(url, fmt.Sprint("caller", i), trust)
			sides = append(sides, relayedSide(caller.Conn))
			if kind.both {
				callee := p.allocate(url, fmt.Sprint("callee", i), trust)
				p.must(callee.Bind(t.Context(), 0x4000, caller.Relayed))
				p.must(caller.Bind(t.Context(), 0x4000, callee.Relayed))
				sides = append(sides, relayedSide(callee.Conn))
				continue
			}
			callee, err := net.Dial("udp", caller.Relayed.String())
			p.must(err)
			t.Cleanup(func() { callee.Close() })
			p.must(caller.Bind(t.Context(), 0x4000, netip.MustParseAddrPort(callee.LocalAddr().String())))
			sides = append(sides, callSide{conn: callee, video: make([]byte, videoBytes), audio: make([]byte, audioBytes)})
		}
		before, begin := p.cpuSeconds(), time.Now()
		sent, arrived := p.runCalls(sides)
		cpu := p.cpuSeconds() - before
		perPacket := cpu / arrived
		fmt.Printf("%-16s %5.1f µs per packet, %4.0f calls per core (load %.0f %%, loss %.1f %%)\n", kind.name,
			perPacket*1e6, 1/(perPacket*2*packetsPerSecond), 100*cpu/time.Since(begin).Seconds(), 100*(1-arrived/sent))
		if arrived < 0.99*sent {
			counters := regexp.MustCompile(`(?m)^ringfleet_relay_packets.*\n`).FindAllString(p.page("/metrics", ""), -1)
			t.Errorf("%s: %.0f of %.0f packets arrived: use an idle machine, or fewer calls\n%s", kind.name, arrived, sent,
				strings.Join(counters, ""))
		}
	}
}

func relayedSide(conn net.Conn) callSide {
	channelData := func(size uint16) []byte {
		return append(binary.BigEndian.AppendUint16([]byte{0x40, 0}, size), make([]byte, size)...)
	}
	return callSide{conn: conn, video: channelData(videoBytes), audio: channelData(audioBytes)}
}

// runCalls sends media for costDuration, and returns the numbers of packets.
func (p relayProcess) runCalls(sides []callSide) (sent, arrived float64) {
	var received atomic.Int64
	for _, side := range sides {
		side.conn.SetDeadline(time.Time{})
		go func() {
			buffer := make([]byte, 2048)
			for { // each read returns one datagram or one TLS record
				if _, err := side.conn.Read(buffer); err != nil {
					return
				}
				received.Add(1)
			}
		}()
	}
	gap := time.Second / time.Duration(packetsPerSecond*len(sides))
	packets, begin, tick := int(costDuration/gap), time.Now(), time.Tick(time.Millisecond)
	for i := range packets {
		for time.Since(begin) < time.Duration(i)*gap {
			<-tick
		}
		side := sides[i%len(sides)]
		packet := side.video
		if i/len(sides)%audioEvery == 0 {
			packet = side.audio
		}
		if _, err := side.conn.Write(packet); err != nil {
			p.t.Fatal(err)
		}
	}
	for end := time.Now().Add(time.Second); received.Load() < int64(packets) && time.Now().Before(end); {
		<-tick
	}
	return float64(packets), float64(received.Load())
}

func (p relayProcess) cpuSeconds() float64 {
	const metric = "\nprocess_cpu_seconds_total "
	_, rest, _ := strings.Cut(p.page("/metrics", metric), metric)
	seconds, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	p.must(err)
	return seconds
}
