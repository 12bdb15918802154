using System.Text.Json;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Node.Http;

/// <summary>Verification results as JSON, for HTTP and the command line.</summary>
internal static class VerificationJson
{
    public static void Write(Utf8JsonWriter writer, ArchiveRoot root, ArchiveVerification found)
    {
        writer.WriteString("cluster", root.Cluster);
        writer.WriteNumber("generation", root.Generation);
        writer.WriteBoolean("sound", found.IsSound);
        writer.WriteNumber("objects", found.Objects);
        writer.WriteNumber("bytes", found.Bytes);
        writer.WriteNumber("hashesOnly", found.HashesOnly);
        writer.WriteStartArray("findings");
        foreach (var finding in found.Findings)
        {
            writer.WriteStartObject();
            writer.WriteString("kind", JsonNamingPolicy.CamelCase.ConvertName(finding.Kind.ToString()));
            writer.WriteBoolean("notice", finding.IsNotice);
            writer.WriteString("name", finding.Name);
            writer.WriteString("text", finding.Text);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
