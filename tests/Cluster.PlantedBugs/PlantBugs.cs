using System;
using System.IO;
using System.Linq;
using Microsoft.Build.Framework;

/// <summary>The build task that copies the core's sources and applies the edits of bugs.txt. That file describes its own format.</summary>
public sealed class PlantBugs : Microsoft.Build.Utilities.Task
{
    public string Edits { get; set; }

    public ITaskItem[] Sources { get; set; }

    public string Folder { get; set; }

    public override bool Execute()
    {
        var texts = Sources.ToDictionary(
            source => source.GetMetadata("RecursiveDir").Replace('\\', '/') + source.GetMetadata("Filename"),
            source => File.ReadAllText(source.ItemSpec));
        string[] lines = File.ReadAllLines(Edits);
        for (int i = 0; i < lines.Length; i++)
        {
            if (lines[i].Length == 0 || lines[i][0] == '#')
                continue;
            string[] place = lines[i].Split(new[] { ": " }, 2, StringSplitOptions.None);
            string file = place[0];
            string code = place[1];
            string replacement = "";
            int line = i + 1;
            while (i + 1 < lines.Length && lines[i + 1].StartsWith(" ", StringComparison.Ordinal))
                replacement += lines[++i].Substring(3);

            int found = texts.TryGetValue(file, out string text) ? text.Split(new[] { code }, StringSplitOptions.None).Length - 1 : 0;
            if (found == 1)
                texts[file] = text.Replace(code, replacement.Replace("$0", code));
            else
                Log.LogError(null, null, null, Edits, line, 0, 0, 0, "{0}.cs has this code {1} times. Adapt the edit.", file, found);
        }

        foreach (var pair in texts)
        {
            // The name marks the file as generated, so the analyzers do not spend their time on it again.
            string path = Path.Combine(Folder, pair.Key + ".g.cs");
            Directory.CreateDirectory(Path.GetDirectoryName(path));
            File.WriteAllText(path, "#nullable enable annotations\n#line 1\n" + pair.Value);
        }

        return !Log.HasLoggedErrors;
    }
}
