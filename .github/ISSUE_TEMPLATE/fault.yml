name: A server, command or client does something wrong
description: For a vulnerability, follow SECURITY.md instead.
labels: [bug]
body:
  - type: textarea
    attributes:
      label: What happened, and what did you expect?
      description: Name the client library, and give the steps that repeat it.
    validations: { required: true }
  - type: input
    attributes:
      label: Version
      description: The output of `quorate --version`, or the version of the package.
    validations: { required: true }
  - type: textarea
    attributes:
      label: Status
      description: The output of `quorate status` on a member, and the last lines of its log.
      render: text
