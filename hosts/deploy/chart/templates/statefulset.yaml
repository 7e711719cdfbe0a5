{{ include "quorate.membersFile" (list . "") }}
---
{{ include "quorate.statefulSet" (list . .Values.members "") }}
