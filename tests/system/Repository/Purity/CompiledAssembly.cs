using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Quorate.Tests.Repository.Purity;

/// <summary>
/// Reads a compiled assembly's metadata to find the types and members that it references. Unlike a source analyzer, this also sees
/// compiler-generated code, such as the code for foreach loops and records.
/// </summary>
internal sealed class CompiledAssembly : IDisposable
{
    /// <summary>The Portable PDB record kind that lists the source files of a type without method bodies.</summary>
    private static readonly Guid TypeDocuments = new("932E74BC-DBA9-4478-8D46-0F32A7BAB3D3");

    private readonly PEReader _file;
    private readonly MetadataReader _metadata;
    private readonly MetadataReaderProvider _symbolFile;
    private readonly MetadataReader _symbols;

    public CompiledAssembly(string path)
    {
        _file = new PEReader(File.OpenRead(path));
        _metadata = _file.GetMetadataReader();
        _symbolFile = MetadataReaderProvider.FromPortablePdbStream(File.OpenRead(Path.ChangeExtension(path, ".pdb")));
        _symbols = _symbolFile.GetMetadataReader();
    }

    public IReadOnlyList<string> ReferencedAssemblies =>
        Sorted(_metadata.AssemblyReferences.Select(handle => _metadata.GetString(_metadata.GetAssemblyReference(handle).Name)));

    /// <summary>The full names of all referenced types of other assemblies.</summary>
    public IReadOnlyList<string> ReferencedTypes =>
        Sorted(_metadata.TypeReferences.Select(handle => FullName(_metadata.GetTypeReference(handle))));

    /// <summary>The members of other assemblies that the code uses, as Namespace.Type::Member.</summary>
    public IReadOnlyList<string> ReferencedMembers => Sorted(_metadata.MemberReferences.Select(NameOf).OfType<string>());

    /// <summary>
    /// Returns the references from this assembly's types to other types. A nested type counts as its outermost type.
    /// </summary>
    public IReadOnlyList<(TypeName From, TypeName To)> TypeReferences()
    {
        var pairs = new HashSet<(TypeName, TypeName)>();
        foreach (var handle in _metadata.TypeDefinitions)
        {
            var walk = new TypeWalk(_file, _metadata);
            walk.AddType(handle);
            var from = Outermost(handle);
            pairs.UnionWith(walk.Found.Select(to => (from, Outermost(to))).Where(pair => pair.Item1 != pair.Item2));
        }
        return [.. pairs.Order()];
    }

    /// <summary>Returns the external members that the given top-level types use, as Namespace.Type::Member.</summary>
    public IReadOnlyList<string> MembersUsedBy(IReadOnlySet<TypeName> types)
    {
        var walk = new TypeWalk(_file, _metadata);
        foreach (var handle in _metadata.TypeDefinitions.Where(handle => types.Contains(Outermost(handle))))
            walk.AddType(handle);
        return Sorted(walk.Members.Select(NameOf).OfType<string>());
    }

    /// <summary>
    /// Maps each top-level type to the directory of its source file. Compiler-generated types have no source file and are omitted.
    /// </summary>
    public Dictionary<TypeName, string> Folders()
    {
        var folders = new Dictionary<TypeName, string>();
        foreach (var handle in _metadata.TypeDefinitions)
            if (Documents(handle).FirstOrDefault() is { IsNil: false } document)
            {
                var file = _symbols.GetString(_symbols.GetDocument(document).Name).Replace('\\', '/');
                folders.TryAdd(Outermost(handle), file[..file.LastIndexOf('/')]);
            }
        return folders;
    }

    public void Dispose()
    {
        _symbolFile.Dispose();
        _file.Dispose();
    }

    /// <summary>Returns the source files that the PDB records for the given type.</summary>
    private IEnumerable<DocumentHandle> Documents(TypeDefinitionHandle type)
    {
        foreach (var method in _metadata.GetTypeDefinition(type).GetMethods())
            foreach (var point in _symbols.GetMethodDebugInformation(method).GetSequencePoints())
                yield return point.Document;
        foreach (var handle in _symbols.GetCustomDebugInformation(type))
            if (_symbols.GetCustomDebugInformation(handle) is var information && _symbols.GetGuid(information.Kind) == TypeDocuments)
                yield return MetadataTokens.DocumentHandle(_symbols.GetBlobReader(information.Value).ReadCompressedInteger());
    }

    private static string[] Sorted(IEnumerable<string> names) => [.. names.Distinct().Order(StringComparer.Ordinal)];

    private string? NameOf(MemberReferenceHandle handle)
    {
        var member = _metadata.GetMemberReference(handle);
        var name = _metadata.GetString(member.Name);
        var parent = member.Parent.Kind == HandleKind.TypeSpecification
            ? GenericDefinition(_metadata.GetTypeSpecification((TypeSpecificationHandle)member.Parent))
            : member.Parent;
        return parent.Kind == HandleKind.TypeReference
            ? $"{FullName(_metadata.GetTypeReference((TypeReferenceHandle)parent))}::{name}"
            : null;
    }

    /// <summary>
    /// Returns the generic type definition of a constructed type, such as List`1 for a list of int. Returns a nil handle for arrays,
    /// pointers and type parameters.
    /// </summary>
    private EntityHandle GenericDefinition(TypeSpecification specification)
    {
        var blob = _metadata.GetBlobReader(specification.Signature);
        if (blob.ReadSignatureTypeCode() != SignatureTypeCode.GenericTypeInstance)
            return default;
        _ = blob.ReadCompressedInteger();
        return blob.ReadTypeHandle();
    }

    private string FullName(TypeReference type)
    {
        var name = _metadata.GetString(type.Name);
        return type.ResolutionScope.Kind == HandleKind.TypeReference
            ? $"{FullName(_metadata.GetTypeReference((TypeReferenceHandle)type.ResolutionScope))}+{name}"
            : $"{_metadata.GetString(type.Namespace)}.{name}";
    }

    private TypeName Outermost(EntityHandle handle)
    {
        if (handle.Kind == HandleKind.TypeReference)
        {
            var reference = _metadata.GetTypeReference((TypeReferenceHandle)handle);
            return reference.ResolutionScope.Kind == HandleKind.TypeReference
                ? Outermost(reference.ResolutionScope)
                : new(_metadata.GetString(reference.Namespace), _metadata.GetString(reference.Name));
        }
        var type = _metadata.GetTypeDefinition((TypeDefinitionHandle)handle);
        return type.GetDeclaringType() is { IsNil: false } outer
            ? Outermost(outer)
            : new(_metadata.GetString(type.Namespace), _metadata.GetString(type.Name));
    }
}

internal readonly record struct TypeName(string Namespace, string Name) : IComparable<TypeName>
{
    public int CompareTo(TypeName other) => string.CompareOrdinal(ToString(), other.ToString());

    public override string ToString() => $"{Namespace}.{Name}";
}
