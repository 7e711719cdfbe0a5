// These attributes apply only to the assembly that has them, so tests/system compiles this file too.
[assembly: AssemblyFixture(typeof(TestTimeLimit))]
[assembly: TestCollectionOrderer<SlowTestsFirst>]
[assembly: SeededProperties]
