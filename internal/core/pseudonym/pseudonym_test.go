package pseudonym_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/pseudonym"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestStoredFormat(t *testing.T) {
	shard, user := invitation.ShardOf("bob"), pseudonym.User("bob")
	want := fmt.Sprintf("\t%d:81b637d8fcd2c6da6359e6963113a1170de795e4b725b84d1e0b4cfd9ec58ce9", shard)
	if string(user) != want || user.Valid() || pseudonym.ShardOf(user) != shard {
		t.Errorf("got %q in shard %d, want %q", user, pseudonym.ShardOf(user), want)
	}
	const phone = "\t73a3bc55075b3207a33fcbf4175e744f7b926c2f7de4b7b57ee50aa6c3593de0"
	if !pseudonym.Covers(phone, "bob", "phone") || pseudonym.Covers(phone, "bob", "tablet") {
		t.Error("the pseudonym of the phone must cover only the phone")
	}
}
