package sdks

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const kotlinSources = "core/src/main/kotlin/com/ringfleet/"

var kotlin = sdk{name: "kotlin", folder: "sdk/kotlin", list: listKotlin, edits: []edit{
	{kotlinSources + "Call.kt", "public fun endedAsync", "internal fun endedAsync", "endedAsync"},
	{kotlinSources + "Call.kt", "public fun answeredAsync", "public fun extra() {}\npublic fun answeredAsync", ""},
	{kotlinSources + "Types.kt", "OUTGOING, INCOMING", "OUTGOING, INCOMING, SIDEWAYS", "SIDEWAYS"},
	{kotlinSources + "Platform.kt", "interface Clock {", "interface Clock {\npublic fun extra(): Int = 1", ""},
	{kotlinSources + "SystemCalls.kt", "interface SystemCalls {", "interface SystemCalls {\npublic fun must()", "must"},
}}

var (
	kotlinClass  = regexp.MustCompile(`^(.* class) (\S+)(?: : (.*))? \{`)
	kotlinSealed = regexp.MustCompile(`public sealed (?:class|interface) (\w+)`)
)

// listKotlin returns the API of the class files, as JetBrains' binary compatibility validator prints it. That API has
// neither the names of parameters nor whether a type is nullable.
func listKotlin(t *testing.T, dir string) (api []declaration) {
	t.Helper()
	t.Setenv("JDK_JAVA_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC") // short runs need less CPU time with these
	libraries, folders := filepath.Join(dir, "classpath"), []string{}
	for _, module := range []string{"core", "rtm"} {
		check(t, os.RemoveAll(filepath.Join(dir, module, "target")))
		folders = append(folders, filepath.Join(dir, module, "target", "classes"))
	}
	run(t, "kotlin", "mvn", "--batch-mode", "--quiet", "-Dmdep.outputFile="+libraries,
		"org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath")
	run(t, dir, "mvn", "--batch-mode", "--quiet", "compile")
	listing := run(t, "kotlin", "java", append([]string{"-cp", read(t, libraries), "ListApi.java"}, folders...)...)

	sealed := map[string]bool{} // the listing does not say so
	for _, file := range filesIn(t, dir, ".kt") {
		for _, match := range kotlinSealed.FindAllStringSubmatch(read(t, file), -1) {
			sealed[match[1]] = true
		}
	}
	isSealed := func(class string) bool { return sealed[class[strings.LastIndexAny(class, "/$")+1:]] }
	class, isEnum := "", false
	for line := range strings.Lines(listing) {
		if match := kotlinClass.FindStringSubmatch(line); match != nil {
			class, isEnum = match[2], strings.Contains(match[3], "java/lang/Enum")
			api = append(api, declaration{owner: class, text: match[1]})
			for parent := range strings.FieldsSeq(strings.ReplaceAll(match[3], ",", "")) {
				api = append(api, declaration{parent, "the subtype " + class, isSealed(parent)})
			}
		} else if strings.HasPrefix(line, "\t") {
			member := strings.TrimSpace(line)
			isCase := isEnum && strings.Contains(member, " field ") && strings.HasSuffix(member, " L"+class+";")
			isRequired := strings.Contains(member, " abstract ") && !isSealed(class)
			api = append(api, declaration{class, strings.Replace(member, " abstract ", " ", 1), isCase || isRequired})
		}
	}
	return api
}
