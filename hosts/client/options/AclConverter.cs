using System.ComponentModel;
using System.Globalization;

namespace Quorate;

/// <summary>The conversion of text to ACLs for the framework's configuration binder, which skips values that it cannot convert.</summary>
/// <param name="type">The target: a whole ACL for a single value, or <see cref="AclRule"/> for an array element.</param>
internal sealed class AclConverter(Type type) : TypeConverter
{
    /// <summary>Registers the converter. The binder ignores attributes on a property, and the list type is not ours to annotate.</summary>
    public static void Register()
    {
        var converter = new TypeConverterAttribute(typeof(AclConverter));
        TypeDescriptor.AddAttributes(typeof(IReadOnlyList<AclRule>), converter);
        TypeDescriptor.AddAttributes(typeof(AclRule), converter);
    }

    public override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) => sourceType == typeof(string);

    /// <summary>Returns false, so that serializers such as Json.NET keep writing a rule as an object.</summary>
    public override bool CanConvertTo(ITypeDescriptorContext? context, Type? destinationType) => false;

    public override object ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) =>
        type == typeof(AclRule) ? ParseElement((string)value) : AclText.Parse([(string)value]);

    /// <summary>
    /// The binder silently drops an array element whose conversion throws. So malformed text becomes an empty rule, which
    /// <see cref="QuorateOptions.Validated"/> rejects.
    /// </summary>
    private static AclRule ParseElement(string text)
    {
        try
        {
            return AclText.Parse([text]) is [var rule] ? rule : default;
        }
        catch (ArgumentException)
        {
            return default;
        }
    }
}
