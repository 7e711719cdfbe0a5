version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule: { interval: weekly }
    groups:
      compatible:
        update-types: [minor, patch]
  - package-ecosystem: dotnet-sdk
    directory: /
    schedule: { interval: monthly }
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule: { interval: monthly }
