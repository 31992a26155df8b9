# The parts of openapi.json that api.proto does not have. Version 3.0 is the one that most generators support.
openapi: 3.0.3
info:
  title: ringfleet
  version: v1
  license: {name: Apache-2.0}
  description: >-
    The API for back ends and operators, as JSON over HTTP. Any node answers for the whole cluster.


    Responses leave out fields that are zero or empty, and 64-bit numbers are strings. Later versions may add fields
    and enum values. The stream WatchCluster is not described here, because it needs a gRPC or Connect client.


    This file is generated from api.proto by `go generate ./messages`. Do not edit it.
security:
  - token: []
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: >-
        A token from the node's --api-tokens-file. Each operation names the scope that the token needs: read, call or
        admin. A node without that file needs no token.
  responses:
    Error:
      description: The request has failed.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ApiError"}
  schemas:
    ApiError:
      type: object
      description: The body of every response whose status is not 200.
      required: [code]
      properties:
        code:
          type: string
          description: |-
            The gRPC code. These are the usual codes, with their HTTP status:

            - `invalid_argument` (400): the message names the field.
            - `failed_precondition` (400): the call is over, or the key was used for another call.
            - `unauthenticated` (401): the token is missing or unknown.
            - `permission_denied` (403): the token lacks the scope, or the caller may not call the callee.
            - `not_found` (404): there is no such invitation, device or node.
            - `resource_exhausted` (429, or 413 for a body over 64 KiB): the request is over a limit.
            - `internal` (500): a fault of the node.
            - `unimplemented` (501): the node has an older version.
            - `unavailable` (503): a node was lost or is busy. Repeat the request with the same key.
            - `deadline_exceeded` (504): the request has timed out.
        message: {type: string, description: An explanation for people. Its wording may change.}
        details:
          type: array
          description: Has one item, the ErrorDetail.
          items: {$ref: "#/components/schemas/EncodedErrorDetail"}
    EncodedErrorDetail:
      type: object
      description: An ErrorDetail in two encodings. `debug` is the JSON form.
      properties:
        type: {type: string, example: ringfleet.api.v1.ErrorDetail}
        value: {type: string, description: The protobuf form in base64 without padding.}
        debug: {$ref: "#/components/schemas/ErrorDetail"}
