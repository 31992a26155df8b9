package pages

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

func get(t *testing.T, h http.Handler, url string) *http.Response {
	t.Helper()
	recorder := httptest.NewRecorder()
	h.ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, url, http.NoBody))
	return recorder.Result()
}

// TestPagesAreComplete: every file that a page refers to exists, and has the security headers.
func TestPagesAreComplete(t *testing.T) {
	references := regexp.MustCompile(`<[^<>]*(?:src|href)="([^"#][^"]*)"`)
	for name, h := range map[string]http.Handler{"operator": Operator(), "phones": Phones()} {
		index := get(t, h, "/")
		page, err := fs.ReadFile(files, name+"/index.html")
		if err != nil || index.StatusCode != http.StatusOK || index.Header.Get("Content-Type") != "text/html; charset=utf-8" {
			t.Fatalf("%s: %v, %v", name, index.Status, err)
		}
		found := references.FindAllStringSubmatch(string(page), -1)
		if len(found) < 3 {
			t.Errorf("%s refers to %q", name, found)
		}
		for _, reference := range found {
			r := get(t, h, "/"+reference[1])
			if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != types[path.Ext(reference[1])] ||
				r.Header.Get("Content-Security-Policy") != securityPolicy || r.Header.Get("X-Content-Type-Options") != "nosniff" {
				t.Errorf("%s: %s gives %s with %v", name, reference[1], r.Status, r.Header)
			}
		}
		for _, missing := range []string{
			"/page/", "/page/index.html", "/page/none.js", "/page/../pages.go", "/page/a/operator.js", "/operator.js",
		} {
			if r := get(t, h, missing); r.StatusCode != http.StatusNotFound {
				t.Errorf("%s: %s gives %s", name, missing, r.Status)
			}
		}
	}
}

// TestPagesShowText: scripts insert data as text only, and store nothing in the browser.
func TestPagesShowText(t *testing.T) {
	forbidden := regexp.MustCompile(
		`innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new Function|localStorage|sessionStorage|document\.cookie|https?://(?:[^w]|w[^w])`,
	)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || path.Ext(name) == ".svg" {
			return err
		}
		content, err := fs.ReadFile(files, name)
		if found := forbidden.FindString(string(content)); found != "" {
			t.Errorf("%s has %q", name, found)
		}
		if path.Ext(name) == ".html" && regexp.MustCompile(`\s(style|on\w+)=|<script>|<style`).Match(content) {
			t.Errorf("%s has a script or a style of its own, which the headers forbid", name)
		}
		if strings.Contains(string(content), "\t") {
			t.Errorf("%s has tabs", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
