// Assembly attributes are not inherited through a project reference, so tests/system compiles this file too.
[assembly: AssemblyFixture(typeof(TestTimeLimit))]
[assembly: TestCollectionOrderer<SlowTestsFirst>]
[assembly: SeededProperties]
