using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>JSON with the escapes and the times of Go's encoder.</summary>
internal static class GoJson
{
    public static string Format(JsonNode node, bool indented = false)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, new() { Indented = indented, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            node.WriteTo(writer);
        return Encoding.UTF8.GetString(bytes.WrittenSpan).Replace("<", @"\u003c").Replace(">", @"\u003e").Replace("&", @"\u0026");
    }

    public static string Time(DateTimeOffset time) => $"{time.UtcDateTime:yyyy-MM-ddTHH:mm:ss.FFFFFFFZ}";
}
