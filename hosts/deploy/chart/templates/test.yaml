{{- $status := list "status" "/data/quorate" }}
{{- include "quorate.hookJob" (dict "root" . "name" "test" "events" "test" "weight" 0 "member" 0 "retries" 2 "command" $status) }}
