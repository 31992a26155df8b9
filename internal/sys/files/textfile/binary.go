package textfile

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"unicode"
	"unicode/utf16"
)

// A FormatError is a file that is not text.
type FormatError struct {
	Format string // its common name
	Remedy string // what to do with the file
	// Certain is true if random bytes cannot match this format by chance.
	Certain bool
}

// Error implements error.
func (e *FormatError) Error() string { return "this is " + e.Format + ", not plain text: " + e.Remedy }

const saveAsText = "save it as plain text in UTF-8"

// binaryFormats are recognized by their first bytes.
var binaryFormats = []struct {
	begin, name, remedy string
	certain             bool
}{
	{"\xff\xfe\x00\x00", "UTF-32", saveAsText, false},
	{"\x00\x00\xfe\xff", "UTF-32", saveAsText, false},
	{"\xff\xfe", "damaged UTF-16", saveAsText, false},
	{"\xfe\xff", "damaged UTF-16", saveAsText, false},
	{"PK\x03\x04", "a ZIP archive or an Office document", saveAsText, true},
	{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", "an Office document", saveAsText, true},
	{`{\rtf`, "rich text (RTF)", saveAsText, true},
	{"%PDF-", "a PDF document", saveAsText, true},
	{"\x1f\x8b\x08", "a gzip archive", "unpack it", false},
}

// checkFormat returns a [FormatError] for bytes that are not text.
func checkFormat(data []byte) error {
	for _, f := range binaryFormats {
		if bytes.HasPrefix(data, []byte(f.begin)) {
			return &FormatError{Format: f.name, Remedy: f.remedy, Certain: f.certain}
		}
	}
	if bytes.IndexByte(data, 0) < 0 {
		return nil
	}
	var sequence struct {
		Version int
		Rest    asn1.RawValue
	}
	var raw asn1.RawValue
	rest, err := asn1.Unmarshal(data, &raw)
	if err != nil || len(rest) > 0 || !raw.IsCompound {
		return &FormatError{Format: "binary data", Remedy: saveAsText}
	}
	const pkcs12 = 3 // the version of PKCS #12; certificates and keys begin differently
	if _, err := asn1.Unmarshal(data, &sequence); err == nil && sequence.Version == pkcs12 {
		return &FormatError{
			Format: "a PKCS #12 file (.pfx, .p12)", Remedy: "convert it to PEM (openssl pkcs12 -nodes)", Certain: true,
		}
	}
	return &FormatError{
		Format: "a binary certificate or key (DER)",
		Remedy: "convert it to PEM (openssl x509 -inform der, or openssl pkey -inform der)", Certain: true,
	}
}

// decodeUTF16 decodes UTF-16, with or without a byte-order mark, and reports whether data is UTF-16. Random bytes may
// begin like a mark, so if mostlyASCII is set, only text that is mostly ASCII is accepted.
func decodeUTF16(data []byte, mostlyASCII bool) (string, bool) {
	if len(data) < 2 || len(data)%2 != 0 {
		return "", false
	}
	var order binary.ByteOrder = binary.LittleEndian
	marked := true
	switch {
	case data[0] == 0xff && data[1] == 0xfe:
	case data[0] == 0xfe && data[1] == 0xff:
		order = binary.BigEndian
	case data[0] == 0:
		order, marked = binary.BigEndian, false
	case data[1] == 0:
		marked = false
	default:
		return "", false
	}
	units := make([]uint16, 0, len(data)/2)
	for i := 0; i < len(data); i += 2 {
		units = append(units, order.Uint16(data[i:]))
	}
	if marked {
		units = units[1:]
	}
	runes, ascii := utf16.Decode(units), 0
	for _, r := range runes {
		if !isText(r) {
			return "", false
		}
		if r < 0x80 {
			ascii++
		}
	}
	return string(runes), marked && !mostlyASCII || ascii > len(runes)/2
}

// isText reports whether text may have this character.
func isText(r rune) bool {
	return r != unicode.ReplacementChar &&
		(unicode.IsGraphic(r) || isBlank(r) || unicode.Is(unicode.Cf, r) || unicode.Is(unicode.Co, r))
}
