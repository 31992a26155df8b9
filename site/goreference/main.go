// Command goreference writes the reference of the Go packages as Markdown, for the site. Run it in the repository's
// root, with the output folder as its argument.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/ringfleet/ringfleet"

// folders have the packages that apps and embedders import.
var folders = []string{
	".", "client", "invitation", "gateway/auth", "events", "events/jetstream", "ice", "push", "relay", "store",
	"store/postgres", "store/sqlite", "loadtest/generator", "ringfleettest",
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "goreference:", err)
		os.Exit(1)
	}
}

func run() error {
	if len(os.Args) != 2 {
		return errors.New("want one argument, the output folder")
	}
	r := &reference{files: token.NewFileSet(), packages: map[string]*doc.Package{}}
	for _, folder := range folders {
		if err := r.read(folder); err != nil {
			return err
		}
	}
	index := []byte("# Go packages\n\n| package | purpose |\n|---|---|\n")
	pages := map[string][]byte{}
	for _, folder := range folders {
		p := r.packages[path.Join(module, folder)]
		index = fmt.Appendf(index, "| [%s](%s.md) | %s |\n", p.Name, p.Name, p.Synopsis(p.Doc))
		pages[p.Name] = r.page(p)
	}
	pages["index"] = index
	errs := []error{os.MkdirAll(os.Args[1], 0o750)}
	for name, text := range pages {
		errs = append(errs, os.WriteFile(filepath.Join(os.Args[1], name+".md"), text, 0o600))
	}
	return errors.Join(errs...)
}

type reference struct {
	files    *token.FileSet
	packages map[string]*doc.Package // by import path
}

func (r *reference) read(folder string) error {
	found, err := build.ImportDir(folder, 0)
	if err != nil {
		return err
	}
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(r.files, filepath.Join(folder, name), nil, parser.ParseComments)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	importPath := path.Join(module, folder)
	r.packages[importPath], err = doc.NewFromFiles(r.files, files, importPath)
	return err
}

// entry is a declaration with its comment.
type entry struct {
	level   int    // of its heading
	title   string // "" for constants and variables, which have no heading
	anchors []string
	decl    ast.Decl
	comment string
}

func entriesOf(p *doc.Package) (all []entry) {
	addValues := func(values []*doc.Value) {
		for _, v := range values {
			all = append(all, entry{anchors: v.Names, decl: v.Decl, comment: v.Doc})
		}
	}
	addFuncs := func(level int, prefix string, funcs []*doc.Func) {
		for _, f := range funcs {
			all = append(all, entry{level, prefix + f.Name, []string{prefix + f.Name}, f.Decl, f.Doc})
		}
	}
	addValues(slices.Concat(p.Consts, p.Vars))
	addFuncs(2, "", p.Funcs)
	for _, t := range p.Types {
		all = append(all, entry{2, t.Name, []string{t.Name}, t.Decl, t.Doc})
		addValues(slices.Concat(t.Consts, t.Vars))
		addFuncs(3, "", t.Funcs)
		addFuncs(3, t.Name+".", t.Methods)
	}
	return all
}

func (r *reference) page(p *doc.Package) []byte {
	text := p.Printer()
	text.HeadingLevel, text.HeadingID = 2, func(*comment.Heading) string { return "" }
	text.DocLinkURL = func(link *comment.DocLink) string { return r.urlOf(p, link) }
	var out bytes.Buffer
	overview := text.Markdown(p.Parser().Parse(p.Doc))
	fmt.Fprintf(&out, "# %s\n\n```go\nimport %q\n```\n\n%s\n", p.Name, p.ImportPath, overview)
	for _, e := range entriesOf(p) {
		for _, anchor := range e.anchors {
			fmt.Fprintf(&out, `<a id=%q></a>`, anchor)
		}
		if e.title != "" {
			fmt.Fprintf(&out, "\n\n%s %s", strings.Repeat("#", e.level), e.title)
		}
		out.WriteString("\n\n```go\n")
		_ = (&printer.Config{Mode: printer.UseSpaces, Tabwidth: 4}).Fprint(&out, r.files, e.decl) // a buffer takes all
		fmt.Fprintf(&out, "\n```\n\n%s\n", text.Markdown(p.Parser().Parse(e.comment)))
	}
	return out.Bytes()
}

// urlOf returns the target of a link in a comment. A link to a field leads to its type.
func (r *reference) urlOf(from *doc.Package, link *comment.DocLink) string {
	target := r.packages[link.ImportPath]
	if link.ImportPath == "" {
		target = from
	}
	if target == nil {
		return link.DefaultURL("https://pkg.go.dev")
	}
	entries := entriesOf(target)
	for _, anchor := range []string{link.Recv + "." + link.Name, link.Recv, link.Name} {
		if slices.ContainsFunc(entries, func(e entry) bool { return slices.Contains(e.anchors, anchor) }) {
			return target.Name + ".md#" + anchor
		}
	}
	return target.Name + ".md"
}
