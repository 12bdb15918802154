using System.Text;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>The text of hocon/reference.conf. The table writes its block `cluster`. The rest is edited in that file.</summary>
internal static class ReferenceFile
{
    public static string Text()
    {
        const string Opening = "\ncluster {\n", Closing = "\n}\n";
        using var resource = new StreamReader(typeof(ReferenceFile).Assembly.GetManifestResourceStream("reference.conf")!);
        string file = resource.ReadToEnd().Replace("\r\n", "\n", StringComparison.Ordinal);
        int start = file.IndexOf(Opening, StringComparison.Ordinal) + Opening.Length;
        int end = file.IndexOf(Closing, start, StringComparison.Ordinal) + 1;
        var text = new StringBuilder(file[..start], file.Length);
        Write(text, SettingTable.Entries, "  ");
        return text.Append(file.AsSpan(end)).ToString();
    }

    private static void Write(StringBuilder text, IEnumerable<SettingEntry> entries, string indent)
    {
        string separator = "";
        foreach (var entry in entries)
        {
            text.Append(separator);
            separator = "\n";
            foreach (string line in entry.Comment.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries))
                text.Append(indent).Append("# ").Append(line).Append('\n');
            text.Append(indent).Append(entry.Key.AsSpan(entry.Key.LastIndexOf('.') + 1));
            if (entry is Setting setting)
            {
                text.Append(" = ").Append(setting.Default).Append('\n');
                continue;
            }

            text.Append(" {\n");
            Write(text, ((SettingGroup)entry).Entries, indent + "  ");
            text.Append(indent).Append("}\n");
        }
    }
}
