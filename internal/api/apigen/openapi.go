package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/compiler/protogen"
)

// base has the parts of the OpenAPI file that are not in the schema: the introduction, tokens and errors.
//
//go:embed base.yaml
var base []byte

type object = map[string]any

func writeOpenAPI(w io.Writer, s *schema) error {
	var document struct {
		OpenAPI    string            `json:"openapi"`
		Info       object            `json:"info"`
		Security   []object          `json:"security"`
		Tags       []object          `json:"tags"`
		Paths      object            `json:"paths"`
		Components map[string]object `json:"components"`
	}
	if err := yaml.Unmarshal(base, &document); err != nil {
		return fmt.Errorf("base.yaml: %w", err)
	}
	for _, service := range s.services {
		document.Tags = append(document.Tags, object{"name": service.Desc.Name(), "description": s.text(service.Comments)})
	}
	document.Paths = object{}
	for _, method := range s.methods {
		document.Paths[path(method)] = object{"post": s.operation(method)}
	}
	for _, message := range s.messages {
		document.Components["schemas"][string(message.Desc.Name())] = s.messageSchema(message)
	}
	for _, enum := range s.enums {
		document.Components["schemas"][string(enum.Desc.Name())] = s.enumSchema(enum)
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(document)
}

func (s *schema) operation(method *protogen.Method) object {
	content := func(message *protogen.Message) object {
		return object{"application/json": object{"schema": reference("schemas", string(message.Desc.Name()))}}
	}
	return object{
		"operationId": method.Desc.Name(),
		"tags":        []any{method.Parent.Desc.Name()},
		"description": s.text(method.Comments),
		"requestBody": object{"required": true, "content": content(method.Input)},
		"responses": object{
			"200": object{
				"description": s.text(method.Output.Comments),
				"content":     content(method.Output),
			},
			"default": reference("responses", "Error"),
		},
	}
}

func (s *schema) messageSchema(message *protogen.Message) object {
	properties := object{}
	for _, field := range message.Fields {
		property := typeSchema(element(field))
		switch {
		case field.Desc.IsMap():
			property = object{"type": "object", "additionalProperties": property}
		case field.Desc.IsList():
			property = object{"type": "array", "items": property}
		}
		if text := s.text(field.Comments); text != "" {
			if property["$ref"] != nil { // OpenAPI 3.0 ignores the siblings of a $ref
				property = object{"allOf": []object{property}}
			}
			property["description"] = text
		}
		properties[field.Desc.JSONName()] = property
	}
	return object{"type": "object", "description": s.text(message.Comments), "properties": properties}
}

func (s *schema) enumSchema(enum *protogen.Enum) object {
	var names, explained []string
	for _, value := range enum.Values {
		names = append(names, string(value.Desc.Name()))
		if text := s.text(value.Comments); text != "" {
			explained = append(explained, fmt.Sprintf("- `%s`: %s", value.Desc.Name(), text))
		}
	}
	description := strings.TrimSpace(s.text(enum.Comments) + "\n\n" + strings.Join(explained, "\n"))
	return object{"type": "string", "description": description, "enum": names}
}

func typeSchema(field *protogen.Field) object {
	if name := typeName(field); name != "" {
		return reference("schemas", name)
	}
	form := scalars[field.Desc.Kind()]
	if form.format == "" {
		return object{"type": form.openAPI}
	}
	return object{"type": form.openAPI, "format": form.format}
}

func reference(section, name string) object {
	return object{"$ref": "#/components/" + section + "/" + name}
}
