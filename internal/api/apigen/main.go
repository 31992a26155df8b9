// Apigen is a protobuf plugin that describes the API for back ends that use JSON over HTTP. It writes the OpenAPI file
// that nodes serve, and the types of the npm entry ringfleet/server. `go generate ./messages` runs it.
//
// It supports only the parts of protobuf that api.proto uses, and fails on the others.
package main

import (
	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/types/pluginpb"
)

// The schema that is read, and the files that are written, from the root of the repository.
const (
	schemaFile     = "ringfleet/api/v1/api.proto"
	openAPIFile    = "internal/api/apiserver/openapi.json"
	typesFile      = "sdk/js/src/server/schema.ts"
	proceduresFile = "sdk/js/src/server/procedures.ts"
)

func main() { protogen.Options{}.Run(generate) }

func generate(plugin *protogen.Plugin) error {
	// The schema of the peer protocol has optional fields, and buf passes every schema to every plugin.
	plugin.SupportedFeatures = uint64(pluginpb.CodeGeneratorResponse_FEATURE_PROTO3_OPTIONAL)
	file := plugin.FilesByPath[schemaFile]
	if file == nil || !file.Generate { // buf runs the plugin once for each folder of schemas
		return nil
	}
	s, err := readSchema(file)
	if err != nil {
		return err
	}
	writeTypes(plugin.NewGeneratedFile(typesFile, ""), s)
	writeProcedures(plugin.NewGeneratedFile(proceduresFile, ""), s)
	return writeOpenAPI(plugin.NewGeneratedFile(openAPIFile, ""), s)
}
