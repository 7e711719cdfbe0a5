name: A seed fails
description: The simulator reports a broken property.
labels: [bug, simulator]
body:
  - type: input
    attributes:
      label: Seed
      description: The last line of the output, which repeats the run.
      placeholder: quorate simulate --seed 17 --world ordinary
    validations: { required: true }
  - type: input
    attributes:
      label: Version
      description: The output of `quorate --version`. A seed means something else in another version.
    validations: { required: true }
  - type: textarea
    attributes:
      label: The smallest scenario
      description: Add `--shrink --save small.scenario` to that command, and paste the failure and the file.
      render: text
