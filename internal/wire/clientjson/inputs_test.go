package clientjson_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// A path leads from a frame to one field.
type path []protoreflect.FieldDescriptor

// frame returns a frame in which the message that contains the last field of p has the given members.
func (p path) frame(members string) []byte {
	text := "{" + members + "}"
	for _, field := range slices.Backward(p[:len(p)-1]) {
		if field.IsList() {
			text = "[" + text + "]"
		}
		text = "{" + member(field.JSONName(), text) + "}"
	}
	return []byte(text)
}

func member(name, value string) string { return `"` + name + `":` + value }

// usualValue returns a valid value of a field in JSON.
func usualValue(field protoreflect.FieldDescriptor) string {
	value := "1"
	switch field.Kind() {
	case protoreflect.MessageKind:
		value = "{}"
	case protoreflect.BoolKind:
		value = "true"
	case protoreflect.StringKind, protoreflect.BytesKind:
		value = `"text"`
	}
	if field.IsList() {
		return "[" + value + "," + value + "]"
	}
	return value
}

func oddNames(field protoreflect.FieldDescriptor) []string {
	name := field.JSONName()
	return []string{
		field.TextName(), strings.ToUpper(name), name + " ", name + "\xff", "[" + name + "]", "", "unknown",
		fmt.Sprintf(`\u%04x%s`, name[0], name[1:]),
	}
}

// oddValues are values at the edges of JSON and of protobuf's mapping. Many are invalid.
var oddValues = slices.Concat(
	strings.Fields(`
		null true false True tru nul truefalse "true" "null" NaN "NaN" Infinity
		0 1 -0 -1 +1 00 01 1.0 1.5 1. .1 1e2 1E2 1e+2 100e-2 1e 1e400 0x10 1_0 1a
		"0" "1" "-0" "-1" "+1" "00" "01" "1.0" "1e2" "0x10" "1_0" "\u0031" "١"
		2147483647 2147483648 -2147483648 4294967295 4294967296 "4294967295" "4294967296" 9007199254740993
		18446744073709551615 18446744073709551616 "18446744073709551615" "18446744073709551616"
		"" "a" "é" "😀" "\"\\\/\b\f\n\r\t" "\u0000" "\u00e9" "\u00E9" "\u2028" "\ufffd" "\uffff" "\a" "\'" "\u12" "\u+123"
		"\ud83d\ude00" "\uD83D\uDE00" "\ud83d" "\ude00" "\ude00\ud83d" "\ud83dx" "\ud83d\n" "\ud83d\u0041" "\ud83d\ud83d"
		"\ " 'a' "a
		"AA==" "AA=" "AA" "AB==" "AAA=" "AAAA" "A" "====" "AA==AA==" "+/+/" "-_-_" "+/-_" "AAA=\n" "AA\/A" 1234
		"SIDE_CALLER" "side_caller" "SIDE_\u0043ALLER" "SIDE_NEW" "REASON_EXPIRED" "REASON_UNSPECIFIED" SIDE_CALLER
		{} [] [[]] [{}] [{},{}] [{},] [,] [null] ["a","b"] ["a""b"] ["a":"b"] {,} {] [} {"a":1} {"a"} {1:1} {{}:1} { [ } ]
		1, ,1 :1 1} {}} /**/1
	`),
	[]string{
		"", " \t\r\n1 \t\r\n", "\v1", "\u00a01", "\ufeff1", "1 1", `" 1"`, `"1 "`, "\"\ufffd\"", "\"\x7f\"",
		"\"\x00\"", "\"\n\"", "\"\xff\"", "\"\xc3\"", "\"\xc0\x80\"", "\"\xed\xa0\x80\"", "\"\xf4\x90\x80\x80\"",
		strings.Repeat("9", 100),
		strings.Repeat("[", 100) + strings.Repeat("]", 100),
		strings.Repeat(`{"a":`, 100) + "1" + strings.Repeat("}", 100),
	},
)

// The fast decoder leaves negative numbers to protojson. No other random value contains the text of the negative number
// below.
const (
	negativeEnum     = math.MinInt32
	negativeEnumText = "-2147483648"
)

type random struct{ *rand.Rand }

func pick[T any](r random, values ...T) T { return values[r.IntN(len(values))] }

// fill sets random fields of m, and always the fields of p.
func (r random) fill(m protoreflect.Message, p path) {
	fields := m.Descriptor().Fields()
	for _, i := range r.Perm(fields.Len())[:r.IntN(fields.Len()+1)] {
		r.set(m, fields.Get(i), nil)
	}
	if len(p) > 0 {
		r.set(m, p[0], p[1:])
	}
}

func (r random) set(m protoreflect.Message, field protoreflect.FieldDescriptor, rest path) {
	if !field.IsList() {
		m.Set(field, r.value(field, m.NewField(field), rest))
		return
	}
	list := m.Mutable(field).List()
	for range 1 + r.IntN(3) {
		list.Append(r.value(field, list.NewElement(), rest))
	}
}

// value returns a random value of a field. empty is its zero value.
func (r random) value(field protoreflect.FieldDescriptor, empty protoreflect.Value, rest path) protoreflect.Value {
	switch field.Kind() {
	case protoreflect.MessageKind:
		r.fill(empty.Message(), rest)
		return empty
	case protoreflect.BoolKind:
		return protoreflect.ValueOf(r.IntN(4) > 0)
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOf(pick(r, 0, 1, math.MaxUint32, r.Uint32()>>r.IntN(32)))
	case protoreflect.Uint64Kind:
		return protoreflect.ValueOf(pick(r, 0, 1, math.MaxUint64, r.Uint64()>>r.IntN(64)))
	case protoreflect.EnumKind:
		values := field.Enum().Values()
		named := values.Get(r.IntN(values.Len())).Number()
		return protoreflect.ValueOf(pick(r, named, named, named, named, named, 77, math.MaxInt32, negativeEnum))
	case protoreflect.StringKind:
		return protoreflect.ValueOf(r.text())
	case protoreflect.BytesKind:
		return protoreflect.ValueOf([]byte(r.text()))
	}
	panic(fmt.Sprintf("%s: add random values of type %s", field.FullName(), field.Kind()))
}

// text returns a string that often needs escapes, and is sometimes not UTF-8.
func (r random) text() string {
	text := ""
	for range r.IntN(6) {
		text += pick(r, "plain", `"`, `\`, ",", "<&>/", "é", "😀", "\u2028", "\ufffd",
			string(r.Int32N(0x80)), string(r.Int32N(0x20)), string(r.Int32N(0x110000)))
	}
	if r.IntN(50) == 0 {
		text += pick(r, "\xff", "\xc3", "\xc0\x80", "\xed\xa0\x80")
	}
	return text
}

// damage returns a copy of data in which one or two places are replaced.
func (r random) damage(data []byte) []byte {
	const syntax = "{}[]:,\"\\ \n0-e."
	for range 1 + r.IntN(2) {
		from := r.IntN(len(data) + 1)
		to := min(len(data), from+pick(r, 0, 0, 1, 1, r.IntN(len(data)+1)))
		insert := pick(r, nil, []byte{syntax[r.IntN(len(syntax))]}, []byte{byte(r.Uint32())},
			[]byte(pick(r, oddValues...)), data[r.IntN(from+1):from])
		data = slices.Concat(data[:from], insert, data[to:])
	}
	return data
}
