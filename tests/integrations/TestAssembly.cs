[assembly: AssemblyFixture(typeof(TestTimeLimit))]
