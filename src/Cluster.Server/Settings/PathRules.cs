using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>Refuses paths with control characters: "C:\temp\new" holds a tab and a line feed.</summary>
internal static class PathRules
{
    public static IEnumerable<string> Keys => SettingTable.All.Where(setting => setting.Type.IsPath).Select(setting => setting.Key);

    public static void Check(SettingsReader reader)
    {
        foreach (string key in Keys)
        {
            string path = reader.Text(key);
            if (path is "~" or ['~', '/' or '\\', ..])
                reader.Warnings.Add($"{key} names a folder '~' in the working directory; write out the path of the home directory");
            if (!path.Any(char.IsControl)) continue;
            // An existing folder with such a name may hold data.
            if (!Path.Exists(path)) throw reader.Wrong(key, @"a path without control characters (in quotes a backslash is written \\)");
            reader.Warnings.Add($"{key} has a control character in its path: {Definition.Quote(path)}");
        }
    }
}
