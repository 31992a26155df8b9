package plan

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
)

// reader parses the value of a key.
type reader func(key string, n *yaml.Node) error

// object parses an object with known keys. Duplicates are errors.
func object(key string, n *yaml.Node, keys map[string]reader) error {
	return each(key, n, func(name string, value *yaml.Node) error {
		read, known := keys[name]
		if !known {
			return &KeyError{Line: value.Line, Key: name, Known: slices.Sorted(maps.Keys(keys))}
		}
		return read(name, value)
	})
}

// each parses an object with arbitrary keys. Duplicates are errors.
func each(key string, n *yaml.Node, read reader) error {
	if n.Kind != yaml.MappingNode {
		return bad(key, n, "an object, such as key: value")
	}
	there := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, value := n.Content[i], n.Content[i+1]
		if there[name.Value] {
			return &KeyError{Line: name.Line, Key: name.Value, Twice: true}
		}
		there[name.Value] = true
		if err := read(name.Value, value); err != nil {
			return err
		}
	}
	return nil
}

func list(key string, n *yaml.Node, read func(*yaml.Node) error) error {
	if n.Kind != yaml.SequenceNode || len(n.Content) == 0 {
		return bad(key, n, "a list, such as - value")
	}
	for _, one := range n.Content {
		if err := read(one); err != nil {
			return err
		}
	}
	return nil
}

func bad(key string, n *yaml.Node, want string) error {
	return &ValueError{Line: n.Line, Key: key, Value: n.Value, Want: want}
}

func word(key string, n *yaml.Node) (string, error) {
	if n.Kind != yaml.ScalarNode {
		return "", bad(key, n, "text")
	}
	if n.ShortTag() == "!!null" {
		return "", nil
	}
	return n.Value, nil
}

func number(key string, n *yaml.Node) (int, error) {
	value, err := strconv.Atoi(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil {
		return 0, bad(key, n, "a whole number")
	}
	return value, nil
}

// kind is the type of a value.
type kind uint8

const (
	aWord kind = iota
	aCount
	aRate
	aTime
)

// check validates a value, and returns it as text.
func (k kind) check(key string, n *yaml.Node) (string, error) {
	value, err := word(key, n)
	if err != nil {
		return "", err
	}
	switch k {
	case aCount:
		count, err := strconv.ParseUint(value, 10, 64)
		if err != nil {
			return "", bad(key, n, "a whole number, 0 or more")
		}
		return strconv.FormatUint(count, 10), nil // normalized, because the flag would parse 010 as octal
	case aRate:
		value, err = flagset.Number(value)
		if f, _ := strconv.ParseFloat(value, 64); err == nil && !(f >= 0) {
			err = errors.New("want a number, 0 or more")
		}
	case aTime:
		value, err = flagset.Duration(value)
		if d, _ := time.ParseDuration(value); err == nil && d < 0 {
			err = errors.New("want a time of 0 or more")
		}
	case aWord:
	}
	if err != nil {
		return "", bad(key, n, strings.TrimPrefix(err.Error(), "want "))
	}
	return value, nil
}
