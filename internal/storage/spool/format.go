package spool

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
)

// A file begins with a line that has the marker, the version, and the Origin as JSON. Each further line is a record:
//
//	CHECKSUM VERB SINK AT HASH EVENT
//
// CHECKSUM is the CRC-32 of the rest of the line. EVENT is the message ringfleet.peer.v1.Event in base64, and is empty
// unless the verb is "add". The folder testdata has a sample, which all later versions must read.
const (
	marker  = "ringfleet-spool"
	version = "1"
)

// The verbs of the records.
const (
	verbAdd    = "add"    // the backlog must get the event
	verbRemove = "remove" // the backlog must not have the event
	verbDone   = "done"   // the store has all earlier changes of the event
)

var errNewer = errors.New("a newer version of ringfleet has written it")

// record is a line of a file.
type record struct {
	verb, sink string
	key        saved.Key
	event      string // encoded
}

func (r record) appendTo(lines []byte) []byte {
	text := fmt.Appendf(nil, "%s %s %d %d %s", r.verb, url.QueryEscape(r.sink), r.key.At, r.key.Hash, r.event)
	return fmt.Appendf(lines, "%08x %s\n", crc32.ChecksumIEEE(text), text)
}

func parseRecord(line []byte) (r record, ok bool) {
	checksum, text, _ := bytes.Cut(line, []byte(" "))
	sum, err := strconv.ParseUint(string(checksum), 16, 32)
	fields := strings.Split(string(text), " ")
	if err != nil || uint32(sum) != crc32.ChecksumIEEE(text) || len(fields) != 5 {
		return r, false
	}
	var errs [3]error
	r.verb, r.event = fields[0], fields[4]
	r.sink, errs[0] = url.QueryUnescape(fields[1])
	r.key.At, errs[1] = strconv.ParseInt(fields[2], 10, 64)
	r.key.Hash, errs[2] = strconv.ParseInt(fields[3], 10, 64)
	return r, errors.Join(errs[:]...) == nil
}

func encodeEvent(e *protocol.Event) (string, error) {
	data, err := peerwire.EncodeEvent(&protocol.Undelivered{Event: *e})
	return base64.StdEncoding.EncodeToString(data), err
}

// decodeEvent returns nil for an event that this version cannot read.
func decodeEvent(text string) *protocol.Event {
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	e, err := peerwire.DecodeEvent(data)
	if err != nil {
		return nil
	}
	return &e.Event
}

func headerOf(origin Origin) []byte {
	text, _ := json.Marshal(origin) //nolint:errchkjson // it has only strings
	return fmt.Appendf(nil, "%s %s %s\n", marker, version, text)
}

// readOrigin returns the origin in the first line of a file.
func readOrigin(path string) (origin Origin, err error) {
	f, err := os.Open(path)
	if err != nil {
		return origin, err
	}
	defer f.Close()
	line, _ := bufio.NewReader(f).ReadString('\n') // a line that is cut short fails below
	rest, marked := strings.CutPrefix(line, marker+" ")
	number, text, _ := strings.Cut(rest, " ")
	if _, err := strconv.Atoi(number); marked && err == nil && number != version {
		return origin, errNewer
	}
	if json.Unmarshal([]byte(text), &origin) != nil {
		return origin, errors.New("its first line is damaged")
	}
	return origin, nil
}

// readRecords calls visit for each record of a file, until it fails. It returns the number of damaged lines.
func readRecords(path string, visit func(record) error) (damaged int, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	reader := bufio.NewReader(f)
	for isHeader := true; ; isHeader = false {
		line, err := reader.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return damaged, err
		}
		line = bytes.TrimSuffix(line, []byte("\n"))
		if r, ok := parseRecord(line); ok {
			if err := visit(r); err != nil {
				return damaged, err
			}
		} else if len(line) > 0 && !isHeader {
			damaged++
		}
		if err != nil {
			return damaged, nil //nolint:nilerr // the file has ended
		}
	}
}
