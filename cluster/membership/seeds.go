package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// Resolver looks up the addresses of a name; net.DefaultResolver is one.
type Resolver interface {
	LookupHost(ctx context.Context, host string) (addresses []string, err error)
}

// filePrefix is the prefix of a seed that is a file.
const filePrefix = "file:"

// The limits on seeds.
const (
	maxSeedFile  = 64 << 10 // bytes read from a file
	maxAddresses = 256      // addresses of all seeds together
)

// checkSeed returns the error in a seed, or nil.
func checkSeed(seed string) error {
	if path, ok := strings.CutPrefix(seed, filePrefix); ok {
		if path == "" {
			return errors.New("membership: a file: seed needs a path")
		}
		return nil
	}
	host, port, err := splitSeed(seed)
	if err == nil && host == "" {
		err = errors.New("no host")
	}
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return fmt.Errorf("membership: seed %q is not host:port or file:PATH: %w", seed, err)
	}
	return nil
}

// NeedsDNS reports whether an entry of Config.Seeds has a name instead of an IP address or a file.
func NeedsDNS(seed string) bool {
	host, _, err := splitSeed(seed)
	return err == nil && !strings.HasPrefix(seed, filePrefix) && net.ParseIP(host) == nil
}

// splitSeed returns the host and port of a seed; the port is DefaultPort if it has none.
func splitSeed(seed string) (host, port string, err error) {
	if net.ParseIP(seed) != nil || !strings.Contains(seed, ":") {
		return seed, strconv.Itoa(DefaultPort), nil
	}
	return net.SplitHostPort(seed)
}

// addresses returns the IP:port of all seeds, each once, and the errors of failed look-ups.
func addresses(ctx context.Context, resolver Resolver, seeds []string) ([]string, error) {
	var found []string
	var errs []error
	for _, seed := range seeds {
		lines := []string{seed}
		path, isFile := strings.CutPrefix(seed, filePrefix)
		if isFile {
			var err error
			if lines, err = readSeeds(path); err != nil {
				errs = append(errs, err)
			}
		}
		for _, line := range lines {
			list, err := resolve(ctx, resolver, line)
			found = append(found, list...)
			if err != nil {
				errs = append(errs, err)
			}
		}
	}
	slices.Sort(found)
	found = slices.Compact(found)
	return found[:min(len(found), maxAddresses)], errors.Join(errs...)
}

// readSeeds reads a file of seeds: one on each line or with commas between them, and comments.
func readSeeds(path string) ([]string, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("membership: read seeds: %w", err)
	}
	if len(text) > maxSeedFile {
		text = text[:strings.LastIndexByte(text[:maxSeedFile], '\n')+1]
	}
	var seeds []string
	for _, line := range textfile.Lines(text) {
		for seed := range strings.SplitSeq(textfile.CutComment(line), ",") {
			seed = textfile.Unquote(seed)
			if strings.HasPrefix(seed, filePrefix) {
				return seeds, fmt.Errorf("membership: %s names another file", path)
			}
			if seed != "" {
				seeds = append(seeds, seed)
			}
		}
	}
	return seeds, nil
}

// resolve returns the IP:port of each address of a seed.
func resolve(ctx context.Context, resolver Resolver, seed string) ([]string, error) {
	host, port, err := splitSeed(seed)
	if err != nil {
		return nil, fmt.Errorf("membership: seed %q: %w", seed, err)
	}
	if net.ParseIP(host) != nil {
		return []string{net.JoinHostPort(host, port)}, nil
	}
	ips, err := resolver.LookupHost(ctx, host)
	if err != nil {
		return nil, fmt.Errorf("membership: look up seed %q: %w", seed, err)
	}
	list := make([]string, 0, len(ips))
	for _, ip := range ips {
		list = append(list, net.JoinHostPort(ip, port))
	}
	return list, nil
}
