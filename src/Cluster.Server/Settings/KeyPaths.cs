using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Cluster.Server.Settings;

/// <summary>Lists the full path of every value in a configuration. A list counts as one value.</summary>
internal static class KeyPaths
{
    public static IEnumerable<string> Of(Config config, bool withEmptyGroups = false)
    {
        if (config.IsEmpty) return [];
        var paths = new List<string>();
        foreach (var (key, value) in config.AsEnumerable()) Collect(Element(key), value, paths, withEmptyGroups);
        return paths;
    }

    /// <summary>A copy without these keys.</summary>
    public static Config Without(Config config, HashSet<string> paths)
    {
        return Copy("", config.Root).ToConfig();

        HoconValue Copy(string prefix, HoconValue value)
        {
            if (!value.IsObject()) return value;
            var kept = new HoconObject();
            foreach (var (key, child) in value.GetObject().Items)
                if (!paths.Contains(prefix + Element(key))) kept.Items[key] = Copy(prefix + Element(key) + ".", child);
            return new HoconValue { Values = { kept } };
        }
    }

    private static void Collect(string path, HoconValue value, List<string> paths, bool withEmptyGroups)
    {
        if (!value.IsObject() || (withEmptyGroups && value.IsEmpty))
        {
            paths.Add(path);
            return;
        }

        foreach (var (key, child) in value.GetObject().Items) Collect(path + "." + Element(key), child, paths, withEmptyGroups);
    }

    /// <summary>A key with dots in it is one element of a path and has to be quoted there.</summary>
    private static string Element(string key) => key.Contains('.') ? $"\"{key}\"" : key;
}
