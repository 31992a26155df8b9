package userfile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func read(t *testing.T, text string) ([]Account, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "users.csv")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Read(file)
}

func TestForms(t *testing.T) {
	for want, texts := range map[string][]string{
		"ann=A|007=B": {
			"ann,A\n007,B", "ann;A\r\n007;B\r\n", "ann\tA\r007\tB\r", " ann   A \n\n007 B\n", "user token\nann A\n007 B",
			"\ufeffUser ID;Access_Token;;\nann;A;;\n;;;\n007;B;;\n",
			"\xff\xfe" + strings.Join(strings.Split("ann\tA\r\n007\tB\r\n", ""), "\x00") + "\x00",
			"#TYPE Object\n\"user\",\"token\"\n\"ann\", \"A\"\n'007',Bearer B\n",
			"Users\nuser,token\nann,A\n007,B", "sep=;\nann;A\n007;B", "Users and tokens,\n\nuser,token\nann,A\nuser,token\n007,B",
			"id\ttoken\tnote\tuser\n\tA\t\"two\nlines\"\tann\n2\tB\t\t007\n",
		},
		"Lee, Ann=a=1; b=2":             {`"Lee, Ann","a=1; b=2"`, "user\ttoken\nLee, Ann\ta=1; b=2"},
		"mobile=|desktop=|phone=":       {"mobile\ndesktop\nphone"},
		"test-id=|bob=":                 {"test-id\nbob"},
		"user=user-token|ann=ann-token": {"user,token\nuser,user-token\nann,ann-token"},
		"ann=ann-token|bob=bob-token":   {"ann,ann-token\nbob,bob-token"},
		"mobile=secret|desktop=other":   {"mobile,secret\ndesktop,other"},
		"ann=A|phone=B":                 {"ann,A\nphone,B"},
		"ann=|Bo Li=":                   {"ann\nBo Li", "User\nann\nBo Li"},
	} {
		for _, text := range texts {
			accounts, err := read(t, text)
			var got []string
			for _, a := range accounts {
				got = append(got, string(a.User)+"="+a.Token)
			}
			if strings.Join(got, "|") != want {
				t.Errorf("%q: got %q, %v; want %s", text, got, err, want)
			}
		}
	}
}

func TestErrorsNameTheLineAndNoToken(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"\n", "no users"},
		{"user,token\n", "no users"},
		{"user,token\nSECRET,a\n\nSECRET,b", "line 4: the same user is in line 2"},
		{"a,SECRET\nb;SECRET", "line 2: column 2 has no token"},
		{"a,SECRET\n,SECRET", "line 2: column 1 has no user"},
		{"a,b,SECRET", "line 1: there are 3 columns"},
		{"a,SECRET\nb,\"SECRET\nc,SECRET", "line 2: a quote"},
		{"a,SECRET;SECRET", "line 1: both"},
		{"id,name,token\n1,a,SECRET", "line 1: the header is ambiguous"},
		{"a,SECRET\nuser,token\nz,SECRET", "line 2: there are rows above"},
		{strings.Repeat("SECRET", 50) + ",a", "line 1: column 1 is not a user id"},
		{"eyJa.b.SECRET,ann", "line 1: column 1 has a JWT"},
		{"token\nSECRET", "line 1: the header has no column"},
		{"Users of the load test\na,SECRET\nb,SECRET", "line 1: this line has no"},
		{"SECRET\nuser\nbob", "line 2: there are rows above"},
		{"4.91701E+12,SECRET", "line 1: a spreadsheet has rounded"},
		{"a,SECRET\xe9", "line 1: column 2 is not a token"},
		{`[{"user":"a","token":"SECRET"}]`, "line 1: this is JSON"},
	} {
		_, err := read(t, c.text)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// TestExports combines the headers, titles, footers and separators that exports have. Each file is either read with
// exactly its two users, or rejected with the cause.
func TestExports(t *testing.T) {
	for header, want := range map[string]string{
		"user,token": "", "token,user": "", "phone,token": "", "user,jwt_token": "", "User ID,Access Token,created_at": "",
		"id,phone,token": "", "username,org_id,token": "", "user,access_token,refresh_token": "",
		"user,user_token": "", "user,auth_cookie": "", "customer_id,app_token": "",
		"customerId,apiToken": "", "user,email,token": "", "Phone Number,Session Cookie": "",
		"user,push_token": "no tokens", "user": "no tokens", "user,name": "no tokens", "email,created_at": "no tokens",
		"customer_id,email,token": "ambiguous", "user,auth_token,id_token": "ambiguous", "id,name": "ambiguous",
		"patient,token": `no column "user"`,
	} {
		for _, text := range exports(strings.Split(header, ",")) {
			accounts, err := read(t, text)
			var got []string
			for _, a := range accounts {
				got = append(got, string(a.User)+"="+a.Token)
			}
			switch users := strings.Join(got, " "); {
			case want == "" && users == "ann=T-ann bob=T-bob":
			case want == "no tokens" && users == "ann= bob=":
			case want != "" && err != nil && strings.Contains(err.Error(), want):
			default:
				t.Errorf("%q: got %q, %v; want %q", text, users, err, want)
			}
		}
	}
}

// exports returns the files of ann and bob with the given columns. The user is in the first column that has no token.
func exports(columns []string) (files []string) {
	table := [][]string{columns}
	for _, user := range []string{"ann", "bob"} {
		var row []string
		for _, column := range columns {
			switch lower := strings.ToLower(column); {
			case strings.Contains(lower, "token") || strings.Contains(lower, "cookie"):
				row = append(row, "T-"+user)
			case slices.Contains(row, user):
				row = append(row, "other-"+user)
			default:
				row = append(row, user)
			}
		}
		table = append(table, row)
	}
	for _, form := range []struct{ left, separator, right, rule string }{
		{"", ",", "", ""},
		{"", ";", "\r", ""},
		{"", "\t", "", ""},
		{`"`, `","`, `"`, ""},
		{"", "|", "", ""},
		{" ", " | ", " ", "-----+------\n"},
		{"| ", " | ", " |", "+-----+-----+\n"},
	} {
		var body string
		for i, row := range table {
			body += form.left + strings.Join(row, form.separator) + form.right + "\n"
			if i == 0 {
				body += form.rule
			}
		}
		for _, title := range []string{"", "Our testers\n", "Users of the load test\n\n"} {
			for _, footer := range []string{"", "(2 rows)\n\n", "\n(2 rows affected)\n", "2 rows in set (0.00 sec)\n"} {
				files = append(files, title+body+footer)
			}
		}
	}
	return files
}
