using System.Buffers;
using System.Text;
using System.Text.Json;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage.Json;

namespace Cluster.Sqlite.EntityFrameworkCore.Copying;

/// <summary>Rewrites the documents of ToJson, in which each provider has its own forms of dates, decimals and GUIDs.</summary>
internal static class JsonDocuments
{
    /// <summary>The owned or complex type that the column holds. Null for the column of a property.</summary>
    public static ITypeBase? RootOf(IColumn column) => column.Table.EntityTypeMappings
        .Select(mapping => mapping.TypeBase).Where(type => !type.IsMappedToJson()).SelectMany(PartsOf).Select(part => part.Type)
        .FirstOrDefault(type => type.IsMappedToJson() && type.GetContainerColumnName() == column.Name);

    public static string Convert(string json, ITypeBase from, ITypeBase to)
    {
        using var document = JsonDocument.Parse(json);
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output)) Write(writer, document.RootElement, from, to);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }

    private static IEnumerable<(string? JsonName, ITypeBase Type)> PartsOf(ITypeBase type) =>
    [
        .. from navigation in (type as IEntityType)?.GetNavigations() ?? []
           where navigation is { ForeignKey.IsOwnership: true, IsOnDependent: false }
           select (navigation.TargetEntityType.GetJsonPropertyName(), (ITypeBase)navigation.TargetEntityType),
        .. from complex in type.GetComplexProperties() select (complex.ComplexType.GetJsonPropertyName(), (ITypeBase)complex.ComplexType),
    ];

    private static JsonValueReaderWriter FormOf(IProperty property) =>
        property.GetJsonValueReaderWriter() ?? property.GetTypeMapping().JsonValueReaderWriter!;

    private static void Write(Utf8JsonWriter writer, JsonElement value, ITypeBase from, ITypeBase to)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (var element in value.EnumerateArray()) Write(writer, element, from, to);
                writer.WriteEndArray();
                break;
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (var member in value.EnumerateObject()) WriteMember(writer, member, from, to);
                writer.WriteEndObject();
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }

    /// <summary>A member that a model lacks stays as it is.</summary>
    private static void WriteMember(Utf8JsonWriter writer, JsonProperty member, ITypeBase from, ITypeBase to)
    {
        var property = from.GetProperties().FirstOrDefault(one => one.GetJsonPropertyName() == member.Name);
        var part = PartsOf(from).FirstOrDefault(one => one.JsonName == member.Name).Type;
        if (property is not null && to.FindProperty(property.Name) is { } partner)
        {
            writer.WritePropertyName(partner.GetJsonPropertyName()!);
            if (member.Value.ValueKind == JsonValueKind.Null) writer.WriteNullValue();
            else FormOf(partner).ToJson(writer, FormOf(property).FromJsonString(member.Value.GetRawText()));
        }
        else if (PartsOf(to).FirstOrDefault(one => one.Type.Name == part?.Name) is ({ } name, { } type))
        {
            writer.WritePropertyName(name);
            Write(writer, member.Value, part!, type);
        }
        else
        {
            member.WriteTo(writer);
        }
    }
}
