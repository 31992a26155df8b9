package main

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
)

const (
	generatedHeader = "// Code generated from api.proto by `go generate ./messages`. DO NOT EDIT."
	columns         = 120
)

func writeTypes(out *protogen.GeneratedFile, s *schema) {
	out.P(generatedHeader)
	out.P()
	out.P(`import type { RequestOptions } from "./request.js";`)
	out.P()
	out.P(
		"/** The procedures of the API, which `createApi` returns. Responses leave out fields that are zero or empty. */",
	)
	out.P("export interface FullApi {")
	for _, method := range s.methods {
		writeComment(out, "  ", s.text(method.Comments))
		out.P(fmt.Sprintf("  %s(request: %s, options?: RequestOptions): Promise<%s>;",
			methodName(method), method.Input.Desc.Name(), method.Output.Desc.Name()))
	}
	out.P("}")
	for _, message := range s.messages {
		out.P()
		writeComment(out, "", s.text(message.Comments))
		if len(message.Fields) == 0 {
			out.P("export type ", message.Desc.Name(), " = Record<string, never>;")
			continue
		}
		out.P("export interface ", message.Desc.Name(), " {")
		for _, field := range message.Fields {
			writeComment(out, "  ", s.text(field.Comments))
			out.P("  ", field.Desc.JSONName(), "?: ", fieldType(field), ";")
		}
		out.P("}")
	}
	for _, enum := range s.enums {
		out.P()
		writeComment(out, "", s.text(enum.Comments))
		out.P("export type ", enum.Desc.Name(), " =")
		for i, value := range enum.Values {
			writeComment(out, "  ", s.text(value.Comments))
			line := fmt.Sprintf("  | %q", value.Desc.Name())
			if i == len(enum.Values)-1 {
				line += ";"
			}
			out.P(line)
		}
	}
}

func writeProcedures(out *protogen.GeneratedFile, s *schema) {
	out.P(generatedHeader)
	out.P()
	out.P("/** The HTTP path of each method of `FullApi`. */")
	out.P("export const procedures = {")
	for _, method := range s.methods {
		out.P(fmt.Sprintf("  %s: %q,", methodName(method), path(method)))
	}
	out.P("};")
}

func methodName(method *protogen.Method) string {
	name := string(method.Desc.Name())
	return strings.ToLower(name[:1]) + name[1:]
}

func fieldType(field *protogen.Field) string {
	name := typeName(element(field))
	if name == "" {
		name = scalars[element(field).Desc.Kind()].typeScript
	}
	switch {
	case field.Desc.IsMap():
		return "Record<string, " + name + ">"
	case field.Desc.IsList():
		return name + "[]"
	}
	return name
}

// writeComment writes text as a doc comment, on one line if it fits.
func writeComment(out *protogen.GeneratedFile, indent, text string) {
	if text == "" {
		return
	}
	if line := indent + "/** " + text + " */"; len(line) <= columns {
		out.P(line)
		return
	}
	out.P(indent, "/**")
	line := indent + " *"
	for word := range strings.FieldsSeq(text) {
		if len(line)+1+len(word) > columns {
			out.P(line)
			line = indent + " *"
		}
		line += " " + word
	}
	out.P(line)
	out.P(indent, " */")
}
