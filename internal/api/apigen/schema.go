package main

import (
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// schema is the part of the API that a plain HTTP client can use.
type schema struct {
	services []*protogen.Service
	methods  []*protogen.Method  // without streams
	messages []*protogen.Message // all messages that the methods and their errors use, even imported ones
	enums    []*protogen.Enum    // all enums that they use, even imported ones

	// The outputs use short names, so names must be unique across services and packages.
	names     map[protoreflect.Name]protoreflect.FullName
	jsonNames map[string]string // by the name of a field in the .proto file
}

// scalar is the JSON form of a protobuf type.
type scalar struct {
	openAPI, format, typeScript string
}

// scalars has the supported types. Protobuf's JSON encodes 64-bit numbers and bytes as strings.
var scalars = map[protoreflect.Kind]scalar{
	protoreflect.BoolKind:   {"boolean", "", "boolean"},
	protoreflect.StringKind: {"string", "", "string"},
	protoreflect.BytesKind:  {"string", "byte", "string"},
	protoreflect.Uint32Kind: {"integer", "int64", "number"}, // int32 is too small
	protoreflect.Uint64Kind: {"string", "uint64", "string"},
}

const errorDetail = "ErrorDetail"

func readSchema(file *protogen.File) (*schema, error) {
	s := &schema{
		services: file.Services, names: map[protoreflect.Name]protoreflect.FullName{}, jsonNames: map[string]string{},
	}
	var roots []*protogen.Message
	for _, service := range file.Services {
		for _, method := range service.Methods {
			if method.Desc.IsStreamingClient() || method.Desc.IsStreamingServer() {
				continue
			}
			if _, err := s.claim(method.Desc); err != nil {
				return nil, err
			}
			s.methods = append(s.methods, method)
			roots = append(roots, method.Input, method.Output)
		}
	}
	for _, message := range file.Messages {
		if message.Desc.Name() == errorDetail {
			roots = append(roots, message)
		}
	}
	for _, message := range roots {
		if err := s.addMessage(message); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// claim reserves the short name of d, and reports whether d is new.
func (s *schema) claim(d protoreflect.Descriptor) (bool, error) {
	owner, taken := s.names[d.Name()]
	if taken && owner != d.FullName() {
		return false, fmt.Errorf("%s and %s have the same short name: rename one of them", owner, d.FullName())
	}
	s.names[d.Name()] = d.FullName()
	return !taken, nil
}

// addMessage adds a message and the types of its fields.
func (s *schema) addMessage(message *protogen.Message) error {
	if isNew, err := s.claim(message.Desc); !isNew {
		return err
	}
	// An optional field is a synthetic oneof, and those come last.
	hasOneof := len(message.Oneofs) > 0 && !message.Oneofs[0].Desc.IsSynthetic()
	if hasOneof || message.Desc.ParentFile().Package() == "google.protobuf" {
		return fmt.Errorf("%s: apigen supports no oneofs or well-known types",
			message.Desc.FullName())
	}
	s.messages = append(s.messages, message)
	for _, field := range message.Fields {
		s.jsonNames[string(field.Desc.Name())] = field.Desc.JSONName()
		if err := s.addType(element(field)); err != nil {
			return err
		}
	}
	return nil
}

func (s *schema) addType(field *protogen.Field) error {
	switch {
	case field.Message != nil:
		return s.addMessage(field.Message)
	case field.Enum != nil:
		isNew, err := s.claim(field.Enum.Desc)
		if isNew {
			s.enums = append(s.enums, field.Enum)
		}
		return err
	}
	if _, ok := scalars[field.Desc.Kind()]; !ok {
		return fmt.Errorf("%s: add the type %s to the scalars of apigen", field.Desc.FullName(), field.Desc.Kind())
	}
	return nil
}

// element returns the field that has the type of a map's values. For other fields it returns the field itself.
func element(field *protogen.Field) *protogen.Field {
	if field.Desc.IsMap() {
		return field.Message.Fields[1]
	}
	return field
}

// typeName returns the name of a field's message or enum, or "" for a scalar.
func typeName(field *protogen.Field) string {
	switch {
	case field.Message != nil:
		return string(field.Message.Desc.Name())
	case field.Enum != nil:
		return string(field.Enum.Desc.Name())
	}
	return ""
}

var snakeCase = regexp.MustCompile(`\b[a-z]+(_[a-z]+)+\b`)

// text returns a comment as one line, with the names that fields have in JSON.
func (s *schema) text(comments protogen.CommentSet) string {
	line := strings.Join(strings.Fields(string(comments.Leading+" "+comments.Trailing)), " ")
	return snakeCase.ReplaceAllStringFunc(line, func(word string) string {
		if name, ok := s.jsonNames[word]; ok {
			return name
		}
		return word
	})
}

// path returns the HTTP path of a method.
func path(method *protogen.Method) string {
	return fmt.Sprintf("/%s/%s", method.Parent.Desc.FullName(), method.Desc.Name())
}
