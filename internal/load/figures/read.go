package figures

import (
	"fmt"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// Read reads a result from a file. It rejects newer versions of the schema. In a result of version 0, the fields that
// were added later are empty.
func Read(path string) (*Run, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read a result: %w", err)
	}
	r, err := Decode([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// Decode parses a result, as Read does.
func Decode(text []byte) (*Run, error) {
	r := &Run{}
	if err := textfile.UnmarshalJSON(string(text), r, false); err != nil {
		return nil, fmt.Errorf("this is not a result file from loadtest --json: %w", err)
	}
	if r.Version > Version {
		return nil,
			fmt.Errorf("the result has version %d of its schema, and this program knows %d: use the loadtest that wrote it, "+
				"or a newer one",
				r.Version, Version)
	}
	if r.Latency == nil {
		return nil, fmt.Errorf("this is not a result file from loadtest --json: it has no latencies")
	}
	return r, nil
}
