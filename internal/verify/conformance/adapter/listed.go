package adapter

import "encoding/json"

// UnmarshalJSON implements [json.Unmarshaler]. It reads an empty list of members as none, because SDKs may give either for
// a call of two.
func (l *Listed) UnmarshalJSON(data []byte) error {
	type plain Listed
	err := json.Unmarshal(data, (*plain)(l))
	if l.Members != nil && len(*l.Members) == 0 {
		l.Members = nil
	}
	return err
}
