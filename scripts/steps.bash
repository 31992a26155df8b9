# Sourced by scripts that run tests in steps. Their first argument is a pattern that selects steps by name.

pattern=${1:-}
passed=0
failed=0
log=$(mktemp)
trap 'rm -f "$log"' EXIT

# step NAME COMMAND...: runs a command, and prints its output only if it fails. Each top-level test in the output of
# `go test -v`, or in TAP, counts once. Any other command counts as one test.
step() {
  local name=$1 start=$SECONDS status good bad
  shift
  [[ $name =~ $pattern ]] || return 0
  "$@" >"$log" 2>&1
  status=$?
  good=$(grep -c '^--- PASS\|^ok [0-9][^#]*$' "$log")
  bad=$(grep -c '^--- FAIL\|^not ok [0-9]' "$log")
  if grep -q '^--- SKIP\|no tests to run' "$log"; then
    status=1 # a test that did not run counts as a failure
  fi
  if ((status == 0)); then
    ((good > 0)) || good=1
    echo "ok    $name ($((SECONDS - start)) s)"
  else
    ((bad > 0)) || bad=1
    cat "$log"
    echo "FAIL  $name ($((SECONDS - start)) s)"
  fi
  passed=$((passed + good))
  failed=$((failed + bad))
}

# finish: prints the last line, and fails unless all steps have passed.
finish() {
  echo "$passed passed, $failed failed"
  ((failed == 0 && passed > 0))
}
